#!/bin/sh
# bundle.sh DIRECTORY: copies this machine's pgBackRest with its libraries, dynamic loader and CA certificates, so that
# it runs from any path in any Linux image that has a shell.
set -eu

to=$1
program=$(command -v pgbackrest)
mkdir -p "$to/lib" "$to/libexec" "$to/licenses"
cp -R "$(dirname -- "$0")/bin" "$to/"
cp "$program" "$to/libexec/"
cp /etc/ssl/certs/ca-certificates.crt "$to/"

libraries=$(ldd "$program" | grep -o '/[^ ]*')
for library in $libraries; do
	case ${library##*/} in
	ld-*) cp -L "$library" "$to/lib/ld.so" ;;
	*) cp -L "$library" "$to/lib/" ;;
	esac
done

# shellcheck disable=SC2086 # one word for each library
for file in $(realpath "$program" $libraries) /usr/sbin/update-ca-certificates; do
	package=$(dpkg -S "$file" | tail -n 1 | cut -d: -f1)
	[ ! -f "/usr/share/doc/$package/copyright" ] || cp "/usr/share/doc/$package/copyright" "$to/licenses/$package"
done

chmod -R a+rX "$to"
"$to/bin/pgbackrest" version
