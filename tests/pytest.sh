#!/bin/sh
# pytest.sh SCRIPT MODULE [NAME | OPTION]…: runs the test module beside SCRIPT with pytest. Each NAME becomes
# --case=NAME, options are passed on, and --help prints the comment at the top of SCRIPT.
set -eu
script=$1
module=$(dirname -- "$script")/$2
shift 2

previous=
for argument; do
	shift
	case $previous:$argument in
	*:-h | *:--help) exec sed -n '2,$s/^# \{0,1\}//p' "$script" ;;
	--lanes:* | --case:* | --shard:* | --timeout:* | --junitxml:* | --junit-xml:* | --maxfail:* | -[kmnop]:* | *:-*)
		set -- "$@" "$argument"
		;;
	*) set -- "$@" "--case=$argument" ;;
	esac
	previous=$argument
done

export PYTHONDONTWRITEBYTECODE=1
exec python3 -m pytest "$module" "$@"
