#!/bin/sh
# Installs the GCC that pgvigil is written for, which is newer than Debian 13's, and prints its command. It uses the
# system's headers and libraries.
set -eu
machine=$(uname -m)
case $machine in x86_64) platform=64 ;; *) platform=$machine ;; esac
prefix=$("$(dirname -- "$0")/conda.sh" "gcc_impl_linux-$platform=16")
echo "$prefix/bin/$machine-conda-linux-gnu-gcc --sysroot=/"
