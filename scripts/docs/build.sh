#!/bin/sh
# build.sh DIRECTORY: builds the manual as a site. A broken link or a page outside the navigation is an error.
set -eu
cd "$(dirname -- "$0")/../.."
requirements=scripts/docs/requirements.txt
packages=$(scripts/setup/pip.sh "mkdocs-$( (python3 -V && cat $requirements) | cksum | cut -d' ' -f1)" -r $requirements)
NO_MKDOCS_2_WARNING=1 PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$packages python3 -m mkdocs build --strict --site-dir "$1"
echo "To read it, run: python3 -m http.server --bind 127.0.0.1 --directory $1"
