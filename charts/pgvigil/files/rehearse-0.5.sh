# shellcheck shell=sh
# The hook for the sidecar of release 0.5, which --reuse-values keeps. Later releases decide all this in
# "pgvigil-upgrade check", which gets the arguments.
read -r _ old_system </usr/pgsql-previous/version
read -r new new_system </usr/pgsql-previous/new-version
PGPASSWORD=$(printf %s "${PGPASSWORD:-}" | tr -d '\r\n')
if [ -z "$PGPASSWORD" ]; then # Argo CD also runs the hook before an installation
  echo "There is no database to upgrade yet."
  exit
fi
# A NetworkPolicy can take a moment to admit a new pod.
for _ in 1 2 3 4 5; do if pg_isready -q; then break; else sleep 2; fi; done
if ! version=$(psql -XAt -U postgres -d postgres -c 'SHOW server_version_num'); then
  if [ -e /usr/pgsql-previous/repair ]; then
    echo "Nothing was rehearsed: the primary is not available, and these values may repair it."
    exit
  fi
  echo "Obstacle: the rehearsal cannot log in to $PGHOST as postgres. Repair the cluster, or allow that in" \
    "postgresql.hba. To go on without a rehearsal, set upgrade.check.enabled=false, or give helm rollback --no-hooks."
  [ ! -s /usr/pgsql-previous/obstacles ] || cat /usr/pgsql-previous/obstacles
  exit 1
fi
if [ $((version / 10000)) = "$new" ]; then
  echo "The cluster already runs PostgreSQL $new."
  exit
fi
echo "Warning: sidecar.image has release 0.5, whose upgrade drops ALTER ROLE ALL SET and the standbys' own settings" \
  "without a word. Upgrade pgvigil's images first; see docs/upgrading.md."
status=0
/run/pgvigil/pgvigil-upgrade check --to="$new" "$@" || status=$?
if [ -s /usr/pgsql-previous/obstacles ]; then
  echo "The upgrade is refused:"
  cat /usr/pgsql-previous/obstacles
  status=1
fi
if [ "$old_system" != "$new_system" ]; then
  echo "Obstacle: the old image is based on $old_system and the new one on $new_system." \
    "Another C library can change the sort order and corrupt indexes; use a new image based on $old_system."
  status=1
fi
[ $status = 0 ] || echo "To apply other values first, keep the old image and clear upgrade.from and upgrade.check.image."
exit $status
