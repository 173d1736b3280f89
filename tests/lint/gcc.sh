#!/bin/sh
# gcc.sh TARGET…: builds with gcc, and fails if it prints anything. Without -Werror the product's flags are those of the
# ordinary build, so ccache has its objects and repeats their warnings.
build=$LINT_BUILD/gcc
# After a failed or interrupted run, make would keep the objects that had warnings.
rm "$build/no-warnings" 2>/dev/null || rm -rf "$build"
if ! said=$(make -s -k -j"$(nproc)" BUILD="$build" CC=gcc UNIT_CFLAGS=-g0 V=1 "$@" 2>&1) || [ -n "$said" ]; then
	printf '%s\n' "$said"
	exit 1
fi
touch "$build/no-warnings"
