# shellcheck shell=sh
# Runs with the argument "old" in the old image, then with "new" in the new one. Data pods must start with
# any release of sidecar.image, so this uses none of its programs.
major=$(postgres --version) && major=${major#*) } && major=${major%%[!0-9]*}
# shellcheck disable=SC1091
release=$(. /etc/os-release && echo "$ID ${VERSION_ID:-}" | cut -d. -f1,2)
if [ "$1" = old ]; then
  # PostgreSQL finds its files relative to its programs, so the copy keeps their paths.
  bin=$(readlink -f "$(pg_config --bindir)")
  lib=$(readlink -f "$(pg_config --pkglibdir)")
  share=$(readlink -f "$(pg_config --sharedir)")
  find -L "$bin" "$lib" "$share" -name bitcode -prune -o -type f -print >/previous/files
  tar -chf /previous/files.tar -T /previous/files
  rm -rf /previous/root && mkdir /previous/root
  tar -xf /previous/files.tar -C /previous/root
  rm /previous/files /previous/files.tar
  ln -sfn "root$bin" /previous/bin
  echo "$major $release" >/previous/version
  exit
fi
read -r old_major old_release </previous/version
echo "$major $release" >/previous/new-version
echo "$old_major $major" >/dev/termination-log
# The hook refuses this earlier, unless it is turned off.
if [ "$release" != "$old_release" ] && [ "$(cat /data/pgdata/PG_VERSION 2>/dev/null)" = "$old_major" ]; then
  echo "The old image is based on $old_release and the new one on $release." \
    "Another C library can change the sort order and corrupt indexes; use a new image based on $old_release." |
    tee /dev/termination-log
  exit 1
fi
