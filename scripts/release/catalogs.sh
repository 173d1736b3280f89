#!/bin/sh
# What public catalogs need to list a release. Reads VERSION and SOURCE_URL from the environment.
#   catalogs.sh artifact-hub IMAGE…   prints annotations for the chart, indented for Chart.yaml
#   catalogs.sh krew FOLDER           writes the kubectl plugin's archive and its krew manifest there
set -eu
repo=$(dirname -- "$0")/../..

artifact_hub() {
	cat <<-END | sed 's/^/  /'
		artifacthub.io/category: database
		artifacthub.io/license: PostgreSQL
		artifacthub.io/links: '[{name: source, url: "$SOURCE_URL"}]'
		artifacthub.io/images: |
	END
	for image; do
		name=${image%@*}
		name=${name##*/}
		echo "    - {name: ${name%%:*}, image: \"$image\"}"
	done
}

# The address is that of a file in a release on GitHub, as the workflow publishes it.
krew() {
	archive=kubectl-pgvigil-$VERSION.tar.gz
	tar -czf "$1/$archive" --owner=0 --group=0 -C "$repo" LICENSE -C deploy/kubectl kubectl-pgvigil
	cat >"$1/krew-pgvigil.yaml" <<END
apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: pgvigil
spec:
  version: v$VERSION
  homepage: $SOURCE_URL
  shortDescription: Inspect and control pgvigil PostgreSQL clusters
  description: |
    Runs pgvigilctl and psql in a PostgreSQL cluster that pgvigil manages, and merges the logs of its pods.
  platforms:
    - selector:
        matchExpressions:
          - {key: os, operator: In, values: [darwin, linux]}
      uri: $SOURCE_URL/releases/download/v$VERSION/$archive
      sha256: "$(sha256sum <"$1/$archive" | cut -d' ' -f1)"
      bin: kubectl-pgvigil
END
}

case ${1:-} in
artifact-hub) shift && artifact_hub "$@" ;;
krew) krew "$2" ;;
*) sed -n '2,4s/^# //p' "$0" >&2 && exit 2 ;;
esac
