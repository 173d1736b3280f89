#!/bin/sh
# python.sh [--optional]: makes a virtual environment with the Python of .python-version and tests/requirements.txt, and
# prints the directory of its programs. The interpreter is conda-forge's, which brings its own libraries and so runs in
# the dev container too.
#
#   --optional   without micromamba, print nothing and succeed (Debian 13's Python then serves)
set -eu
# shellcheck source=common.sh
. "$(dirname -- "$0")/common.sh"

[ "${1:-}" != --optional ] || command -v micromamba >/dev/null || exit 0
requirements=$repo/tests/requirements.txt
prefix=$("$repo/scripts/setup/conda.sh" "python=$(cat "$repo/.python-version")")
environment=$prefix-tests-$(sha256sum <"$requirements" | cut -c1-8)

install() {
	"$prefix/bin/python3" -m venv --clear --without-pip "$environment" &&
		"$prefix/bin/python3" -m pip --python "$environment" install --only-binary :all: -r "$requirements"
}

if [ ! -f "$environment/.installed" ]; then
	exec 9>"$environment.lock"
	flock 9
fi
# A concurrent run may have installed it while this one waited for the lock.
if [ ! -f "$environment/.installed" ]; then
	step python "installing the tests' Python libraries" install
	touch "$environment/.installed"
fi
echo "$environment/bin"
