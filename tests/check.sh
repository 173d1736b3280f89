#!/bin/bash
# check.sh [check | check-quick | check-long | check-features | check-kube | check-ci | check-clusters | check-all]:
# runs the stages of that make target, or only those named in $STAGES.
# Each stage writes to a log, of which the end is shown if it fails. The last line has the totals:
# N passed, N failed, N skipped. With SHARD=i/n the stages flagged 'cases' run their part of the cases, and the others
# run in shard 1.
set -u
cd "$(dirname "$0")/.." || exit 1
target=${1:-check}
selected=${STAGES:-}
shard=${SHARD:-}
# make exports the variables of its command line; the stages set their own.
unset MAKEFLAGS MAKELEVEL MFLAGS SANITIZE WERROR CC STAGES ALL SLOW CASE SHARD
export BUILD=${BUILD:-build}
# STOP_AFTER counts from here in every stage.
export TESTS_BEGAN_AT=$EPOCHSECONDS

logs=$BUILD/$target-logs${shard:+-${shard/\//-of-}}
rm -rf "$logs"
mkdir -p "$logs"
jobs=-j$(nproc)
export UNIT_TIMEOUT=300

# Without containers, the cluster cases run on processes and need no image.
# Shards that start together in one tree build one after the other.
build="flock -o $BUILD/lock make $jobs"
nodes="$build node-image"
# "make check" reuses the demo's image, which has Debian's etcd: compiling ours takes minutes.
demo_nodes="export NODE_IMAGE=${NODE_IMAGE:-pgvigil/node:demo} && $build demo-image"
short_cases="partition-primary-from-all node-crashed sidecar-restarted postmaster-killed standby-killed switchover"
deb="$build deb"
[ "${PGVIGIL_NATIVE:-}" != 1 ] || nodes="$build all pgbouncer" demo_nodes="$build all" deb=true
sanitized="SANITIZE=address,undefined"

# name | flags | command. A stage counts by its last line 'N passed, N failed, N skipped'. It counts as one test if it
# prints none or has the flag 'one'. The flag 'engine' marks a stage that needs a container engine.
# A stage flagged 'background' keeps one core busy and has no time bounds. It runs beside the stages that follow,
# up to the first one flagged 'cases' or 'alone'.
lint="lint||make $jobs lint"
check=(
	"build||$build all"
	"unit||make $jobs unit"
	"simulation-short|one background|nice -n 5 make $jobs sim SEEDS=500"
	"plugin||tests/plugin/run"
	"guard|alone|make $jobs guard && tests/integration/guard/run"
	"failover-short|alone|$demo_nodes && tests/integration/run $short_cases"
)
harness="harness||tests/suite/run"
quick=(
	"lint-quick||tests/lint/run changed format size comments banned includes private headers scripts python docs"
	"$harness"
)
programs="programs||$build all"
without_clusters=(
	"chart|background|tests/chart/run"
	"$harness"
	"commit-library||tests/commit/run"
	"unit-sanitized||make $jobs unit $sanitized"
)
long=(
	"$programs"
	"simulation|one background|nice -n 5 make $jobs sim SEEDS=10000"
	"${without_clusters[@]}"
	"demo|alone|$nodes && tests/integration/run --record demo-short demo-processes"
	"failover|cases|$nodes && tests/integration/run --record --main"
)
# Never on a cluster that happens to be in KUBECONFIG.
kubernetes="tests/kube/build && $build images && env -u KUBECONFIG tests/kube/run"
package="package|engine|$deb && tests/integration/run --record debian-package machines-closed machines-add-and-renew machines-replace"
package_all="$package package-etcd machines-restore machines-upgrade-and-return"
soak="soak|engine|$nodes && tests/soak/run --short"
# These mostly wait for real servers.
unit_slow="unit-slow|background|LANES=4 make $jobs unit SLOW=1"
features=(
	"$unit_slow"
	"features|engine cases|$nodes && tests/integration/run --record --features"
	"$package"
	"$soak"
)
# check-long and check-features with their cases in one queue. .ci/run adds the simulation.
ci=(
	"$programs"
	"$unit_slow"
	"${without_clusters[@]}"
	"clusters|cases|$nodes && $deb && tests/integration/run --record --ci"
	"$soak"
)
rest=(
	"$lint"
	"unit-sanitized-all||make $jobs unit ALL=1 $sanitized"
	"coverage|one|make $jobs coverage SEEDS=1000"
	"simulation-long|one|make $jobs $BUILD/pgvigil-sim && $BUILD/pgvigil-sim --first 10001 --seeds 60000"
	"mutations||make $jobs mutations QUICK=1"
	"images|engine|tests/images/run"
	"$package_all"
	"processes|cases|$build all pgbouncer && tests/integration/run --resume --processes"
	"integration|engine cases|$nodes && tests/integration/run --resume --elastic"
	"timed|engine cases|$nodes && tests/integration/run --resume --timed"
	"integration-sanitized|engine cases|export NODE_IMAGE=pgvigil/node:sanitized && $nodes $sanitized && tests/integration/run --resume --sanitized"
	"postgres-16|engine cases|make $jobs integration PG=16 NODE_IMAGE=pgvigil/node:pg16"
	"postgres-18|engine cases|make $jobs integration PG=18 NODE_IMAGE=pgvigil/node:pg18"
	"$soak"
	"kubernetes|engine cases|$kubernetes --resume"
)
case $target in
check)
	stages=("${check[@]}")
	[ -z "$selected" ] || stages+=("${long[@]}" "$lint")
	;;
check-quick) stages=("${quick[@]}") ;;
check-long) stages=("${long[@]}") ;;
check-features) stages=("${features[@]}") ;;
check-ci) stages=("${ci[@]}") ;;
check-kube) stages=("kubernetes-short|engine cases|$kubernetes --record --short") ;;
check-clusters)
	[ "${TIER:-1}" = 2 ] || deb=true
	stages=("clusters|engine cases|$nodes && $deb && tests/integration/run --resume --elastic -m tier${TIER:-1}")
	;;
check-all) stages=("${check[@]}" "${long[@]}" "${rest[@]}") ;;
*)
	echo "unknown target $target; use check, check-quick, check-long, check-features, check-kube, check-ci, check-clusters or check-all" >&2
	exit 2
	;;
esac
for name in $selected; do
	[[ " ${stages[*]%%|*} " = *" $name "* ]] && continue
	echo "make $target has no stage $name. Its stages are: ${stages[*]%%|*}" >&2
	exit 2
done

# A skip is a failure unless it has one of these reasons.
allowed_skips() {
	cat tests/allowed-skips
	[ "${PGVIGIL_NATIVE:-}" != 1 ] || echo 'needs a container engine'
}

passed=0 failed=0 skipped=0
table=()

# A line now and then while a stage is quiet: what it said last.
watch_log() {
	local log=$1 begin=$SECONDS
	while sleep 20; do
		printf '    %4d s  %s\n' $((SECONDS - begin)) "$(tail -c 2000 "$log" | tr '\r' '\n' | grep -v '^[[:space:]]*$' | tail -n 1 | cut -c1-100)"
	done
}

# Each stage has a process group, so that an interrupt reaches those in the background too.
declare -A running=()
background=()
interrupt() {
	for pid in "${running[@]}"; do kill -TERM -- "-$pid" 2>/dev/null; done
	kill "${watcher:-}" 2>/dev/null
	wait
	exit 130
}
trap interrupt INT TERM HUP

start_stage() {
	local name=$1 flags=$2 command=$3
	if [[ $flags = *engine* && ${PGVIGIL_NATIVE:-} = 1 ]]; then
		command="echo 'skip stage $name: needs a container engine'; echo '0 passed, 0 failed, 1 skipped'"
	fi
	[[ $flags != *cases* || -z $shard ]] || command="export SHARD=$shard; $command"
	# With job control the command gets a process group, and does not ignore SIGINT.
	set -m
	bash -c "trap : TERM; ($command); rc=\$?; echo \$SECONDS >'$logs/$name.seconds'; exit \$rc" \
		>"$logs/$name.log" 2>&1 </dev/null &
	running[$name]=$!
	set +m
}

finish_stage() {
	local name=$1 flags=$2 log=$logs/$1.log rc=0 counted
	printf '== %s\n' "$name"
	watch_log "$log" &
	watcher=$!
	wait "${running[$name]}" || rc=$?
	unset "running[$name]"
	{ kill "$watcher" && wait "$watcher"; } 2>/dev/null

	counted=$(sed -n 's/^\([0-9]*\) passed, \([0-9]*\) failed\(, \([0-9]*\) skipped\)\{0,1\}$/\1 \2 \4/p' "$log" | tail -n 1)
	[[ " $flags " != *" one "* ]] || counted=
	local p f s
	read -r p f s <<<"${counted:-none}"
	if [ "$p" = none ]; then
		if [ "$rc" = 0 ]; then p=1 f=0; else p=0 f=1; fi
	elif [ "$rc" != 0 ] && [ "$f" = 0 ]; then
		f=1
	fi
	s=${s:-0}
	local forbidden
	forbidden=$(grep -iE '^skip ' "$log" | grep -cvFf <(allowed_skips))
	f=$((f + forbidden)) s=$((s - forbidden))
	passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))

	local word=ok
	if [ "$f" != 0 ]; then
		word=FAILED
		grep -E '^(FAIL|not ok|ERROR|skip)|error:|warning:' "$log" | head -n 40 | sed 's/^/    /'
		echo "    Last lines of $log:"
		tail -n 40 "$log" | sed 's/^/    /'
	fi
	local line
	line=$(printf '%-21s %5d s  %6d passed %4d failed %4d skipped  %s' "$name" "$(cat "$logs/$name.seconds")" "$p" "$f" "$s" "$word")
	printf '   %s\n' "$line"
	grep -E '^([0-9]+ (case|result)\(s\)|CPU time:) ' "$log" | sed 's/^/   /'
	table+=("$line")
}

finish_background() {
	local stage
	for stage in "${background[@]}"; do finish_stage "${stage%%|*}" "${stage#*|}"; done
	background=()
}

for stage in "${stages[@]}"; do
	IFS='|' read -r name flags command <<<"$stage"
	[[ -z $selected || " $selected " = *" $name "* ]] || continue
	if [[ -z $selected && $flags != *cases* && ${shard:-1/1} != 1/* ]]; then
		echo "== $name runs in shard 1"
		continue
	fi
	[[ $flags != *cases* && $flags != *alone* ]] || finish_background
	start_stage "$name" "$flags" "$command"
	if [[ $flags = *background* ]]; then background+=("$name|$flags"); else finish_stage "$name" "$flags"; fi
done
finish_background

printf '\n'
printf '%s\n' "${table[@]}" | tee "$logs/times"
if [ "$skipped" != 0 ]; then
	echo "Skipped:"
	sed -n 's/^skip */    /Ip' "$logs"/*.log | sed -E 's/ +[0-9.]+ s  (CPU +[0-9.]+ s  )?/: /'
fi
printf 'Total time: %d s\n' "$SECONDS"
printf '%d passed, %d failed, %d skipped\n' "$passed" "$failed" "$skipped" | tee "$logs/totals"
[ "$failed" = 0 ]
