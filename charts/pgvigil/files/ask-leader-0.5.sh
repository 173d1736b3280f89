# shellcheck shell=sh
# Leaves the leader's obstacle to a major upgrade for rehearse-0.5.sh, and a mark if these values may be a repair.
ctl() { timeout 30 pgvigilctl -c /etc/pgvigil/config/data.yml "$@" 2>&1; }
read -r new _ </previous/new-version
if [ "${HOOK_INSTALLED:-}" = "$HOOK_WANTED" ]; then
  touch /previous/repair
  [ "${HOOK_WANTED%% *}" = check ] || exit 0 # the controller asks the leader after the rollout
fi
for _ in 1 2; do
  if ctl list | grep -q version-mismatch; then
    # With data that is still old, these values would start an upgrade that nobody has rehearsed.
    if ctl operations -f tsv | cut -f2-5 | tr -s '\t' ' ' | grep -Eq "^upgrade $new (committed|succeeded)"; then
      touch /previous/repair
    fi
    answer="a member reports version-mismatch; restore its image first"
    break
  fi
  answer=$(ctl upgrade --to "$new" --check --cluster-only "$@") && exit
  sleep 2
done
echo "Obstacle: ${answer:-the leader does not answer}" >>/previous/obstacles
