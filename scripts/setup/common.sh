# shellcheck shell=sh
# What the scripts of this folder share. Sourced, never run.
#
# say    one line about what is being done
# fail   a message, and the end
# step   runs a command with its output in a log; says what it is as soon as it
#        takes over a second, and how long it took; the tail of the log if it fails

# shellcheck disable=SC2034 # used by those who source this
repo=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
logs=${TMPDIR:-/tmp}/pgvigil-setup.$(id -u)
mkdir -p "$logs"

say() {
	printf 'pgvigil: %s\n' "$*" >&2
}

fail() {
	printf 'pgvigil: %s\n' "$*" >&2
	exit 1
}

# step NAME TEXT COMMAND…  (NAME names the log file)
step() {
	step_log=$logs/$1.log
	step_text=$2
	shift 2
	step_begin=$(date +%s)
	"$@" >"$step_log" 2>&1 </dev/null &
	step_pid=$!
	trap 'kill "$step_pid" 2>/dev/null' INT TERM
	step_said=0
	while kill -0 "$step_pid" 2>/dev/null; do
		sleep 0.2
		step_took=$(($(date +%s) - step_begin))
		if [ "$step_said" = 0 ] && [ "$step_took" -ge 1 ]; then
			say "$step_text ..."
			step_said=1
			step_next=15
		fi
		if [ "$step_said" = 1 ] && [ "$step_took" -ge "$step_next" ]; then
			say "    ${step_took} s: $(step_last_line)"
			step_next=$((step_next + 15))
		fi
	done
	step_rc=0
	wait "$step_pid" || step_rc=$?
	trap - INT TERM
	if [ "$step_rc" != 0 ]; then
		say "$step_text failed. Last lines of $step_log:"
		tail -n 25 "$step_log" | sed 's/^/    /' >&2
		return "$step_rc"
	fi
	if [ "$step_said" = 1 ]; then
		say "    done in $(($(date +%s) - step_begin)) s"
	fi
}

step_last_line() {
	tr '\r' '\n' <"$step_log" | grep -av '^[[:space:]]*$' | tail -n 1 | tr -d '\033' | cut -c1-70
}

# Prints Debian's major version; nothing on other systems.
debian_version() {
	grep -qx ID=debian /etc/os-release 2>/dev/null || return 0
	sed -n 's/^VERSION_ID=//p' /etc/os-release | tr -d '"'
}

need_linux() {
	[ "$(uname -s)" = Linux ] ||
		fail "this make target needs Linux. To start a cluster here, run \"docker compose up\" (docs/install/compose.md)." \
			"To build the images, use \"docker build\" (docs/getting-started.md)."
}

can_be_root() {
	[ "$(id -u)" = 0 ] || sudo -n true 2>/dev/null
}

as_root() {
	if [ "$(id -u)" = 0 ]; then "$@"; else sudo -n "$@"; fi
}

# Sets $go. Debian's versioned Go packages are not on PATH. Only Go 1.21 and later know GOTOOLCHAIN.
find_go() {
	[ "$(uname -s)" = Linux ] || return 1
	for go in go /usr/local/go/bin/go /usr/lib/go-*/bin/go; do
		if "$go" version 2>/dev/null | grep -Eq ' go1\.(2[1-9]|[3-9][0-9])'; then
			return 0
		fi
	done
	return 1
}

# Like find_go, but installs Go on Debian if it is missing.
need_go() {
	find_go && return
	[ -n "$(debian_version)" ] && can_be_root || return 1
	if [ "$(debian_version)" = 12 ]; then
		step go-install "installing Go from bookworm-backports" \
			as_root "$repo/scripts/setup/apt.sh" --backports golang-1.23-go ca-certificates
	else
		step go-install "installing Go" as_root "$repo/scripts/setup/apt.sh" golang-go ca-certificates
	fi && find_go
}

# Installs pip on Debian if it is missing.
need_pip() {
	python3 -m pip --version >/dev/null 2>&1 && return
	[ -n "$(debian_version)" ] && can_be_root || return 1
	step pip-install "installing pip" as_root "$repo/scripts/setup/apt.sh" python3-pip ca-certificates
}

# needs_only_debian STAGE: work in this image uses Debian's etcd and Python, so it needs only Docker and starts sooner.
needs_only_debian() {
	[ "$1" = demo ] || [ "$1" = check-packages ]
}
