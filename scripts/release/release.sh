#!/bin/sh
# release.sh push | release: the make targets of these names; see docs/internals/release.md.
# Reads REGISTRY, VERSION, BUILD, COSIGN_KEY, SOURCE_URL, MAINTAINER, NEWER_PGBACKREST and REFRESH from the environment.
set -eu
# shellcheck source=../setup/common.sh
. "$(dirname -- "$0")/../setup/common.sh"
cd "$repo"

target=$1
registry=${REGISTRY:-}
registry=${registry%/}
defaults="sidecar etcd controller"
# A second tag of the sidecar has the pgBackRest of this Debian suite.
suite=${NEWER_PGBACKREST:-testing}
newer=sidecar-newer-pgbackrest
parts=$defaults
[ "$suite" = none ] || parts="$parts $newer"
out=$BUILD/release
# The shipped images and PgBouncer are refreshed, but not the images that the package is built in.
refresh=${REFRESH:-$(date +%s)}
unset REFRESH
export COMMIT_REQUIRED="16 17 18"
# Nothing goes to the public transparency log, which would disclose the names of private images.
sign_options='--yes --use-signing-config=false --tlog-upload=false'

check_input() {
	need_linux
	[ -z "${PGVIGIL_SNAPSHOT:-}" ] ||
		fail "SNAPSHOT accepts outdated packages, so it is only for tests. Run \"make $target\" without it."
	[ -n "$registry" ] || fail "REGISTRY is not set. Usage: make $target REGISTRY=<host>/<folder>"
	printf '%s\n' "$registry" | grep -Eqx '[A-Za-z0-9._-]+(:[0-9]+)?(/[a-z0-9._-]+)*' ||
		fail "invalid REGISTRY=$registry. Use <host>/<folder> in lower case and without a scheme."
	[ -z "${SOURCE_URL:-}" ] || printf '%s\n' "$SOURCE_URL" | grep -Eqx 'https?://[A-Za-z0-9._~:/%+-]+' ||
		fail "invalid SOURCE_URL. Give the address of the repository's page, without credentials."
	[ -z "${MAINTAINER:-}" ] || printf '%s\n' "$MAINTAINER" | grep -Eqx '[^<>"\\]+ <[^<>"\\ ]+@[^<>"\\ ]+>' ||
		fail "invalid MAINTAINER=$MAINTAINER. Use the form: Name <address>"
	printf '%s\n' "$suite" | grep -Eqx '[a-z][a-z-]*' ||
		fail "invalid NEWER_PGBACKREST=$suite. Give a suite of Debian, such as testing, or none."
	[ "$target" = release ] || return 0
	case ${registry%%/*} in
	*.* | *:* | localhost) ;;
	*) fail "REGISTRY=$registry names no host, which the chart needs. For Docker Hub, use docker.io/$registry." ;;
	esac
}

# Before anything is pushed, so that a missing program or a wrong key leaves no partial release.
find_tools() {
	tests/kube/build helm
	helm=$(tests/kube/build --print helm)/helm
	syft=$(scripts/setup/tool.sh syft)
	[ -n "${COSIGN_KEY:-}" ] || return 0
	cosign=$(scripts/setup/tool.sh cosign)
	public_key=$("$cosign" public-key --key "$COSIGN_KEY" </dev/null) ||
		fail "cannot read COSIGN_KEY. Give a cosign private key, and its password in COSIGN_PASSWORD."
	# shellcheck disable=SC2086 # options without blanks
	step release-sign "trying out $cosign" "$cosign" sign-blob --key "$COSIGN_KEY" $sign_options --bundle /dev/null LICENSE ||
		fail "this cosign cannot sign without a transparency log. Use version 3.0."
}

# A cluster cannot return from a later series of etcd, so that never gets the default's tag.
image_name() {
	suffix=
	[ "$1" != etcd ] || [ "${ETCD:-3.5}" = 3.5 ] || suffix=-etcd$ETCD
	[ "$1" != "$newer" ] || suffix=${newer#sidecar}
	echo "$registry/${1%%-*}:$VERSION$suffix"
}

label_image() {
	oci=--label=org.opencontainers.image
	revision=$(git rev-parse HEAD 2>/dev/null || true)
	echo "FROM pgvigil/${1%%-*}:release" | DOCKER_BUILDKIT=0 docker build -t "$(image_name "$1")" \
		"$oci.title=pgvigil $1" "$oci.version=$VERSION" ${revision:+"$oci.revision=$revision"} \
		${SOURCE_URL:+"$oci.source=$SOURCE_URL"} ${MAINTAINER:+"$oci.authors=$MAINTAINER"} -
}

describe_chart() {
	[ -z "${SOURCE_URL:-}" ] || printf 'home: "%s"\nsources: ["%s"]\n' "$SOURCE_URL" "$SOURCE_URL"
	[ -z "${MAINTAINER:-}" ] || printf '%s\n' "$MAINTAINER" | sed 's/\(.*\) <\(.*\)>/maintainers: [{name: "\1", email: "\2"}]/'
}

build_images() {
	[ "${PGVIGIL_DEV:-}" = 1 ] || scripts/setup/engine.sh
	scripts/setup/base.sh
	scripts/setup/headers.sh
	# An image that was built from packages has no digest, and nothing to pull.
	if [ "$(docker image inspect -f '{{len .RepoDigests}}' debian:trixie-slim)" != 0 ]; then
		step release-pull "pulling debian:trixie-slim" docker pull debian:trixie-slim ||
			say "continuing with the local copy, whose packages are upgraded"
	fi
	for part in $parts; do
		if [ "$part" != "$newer" ]; then
			REFRESH=$refresh scripts/setup/images.sh "$part"
		elif ! REFRESH=$refresh PGBACKREST=$suite scripts/setup/images.sh sidecar; then
			omission="cannot build the sidecar with the pgBackRest of Debian's $suite"
			[ -z "${NEWER_PGBACKREST:-}" ] || fail "$omission. NEWER_PGBACKREST=none leaves that tag out."
			suite=none parts=$defaults
			continue
		fi
		step "release-label-$part" "labelling $part" label_image "$part"
	done
}

# A mirror need not have Debian testing, so only a suite that was asked for is required.
report_omission() {
	[ -z "${omission:-}" ] ||
		say "left out $(image_name "$newer"), which backups of PostgreSQL 19 need: $omission. Any such tag of an earlier run stays as it is."
}

write_files() {
	make --no-print-directory deb REFRESH= PGBOUNCER_REFRESH="$refresh"
	# The build directory may belong to the container's root.
	PGVIGIL_STAGE=demo scripts/setup/dev.sh sh -c "rm -rf '$out' && install -d -o $(id -u) '$out'"
	cp "$BUILD"/pgvigil_*.deb deploy/kubectl/kubectl-pgvigil "$out/"
	[ -z "${SOURCE_URL:-}" ] || scripts/release/catalogs.sh krew "$out"
	for part in $parts; do
		step "release-sbom-$part" "listing the packages of $part" env SYFT_CHECK_FOR_APP_UPDATE=false \
			"$syft" scan "docker:$(image_name "$part")" --output "spdx-json=$out/$part-$VERSION.spdx.json"
	done
}

# push NAME COMMAND…: runs a push, and prints the digest that it reports.
push() {
	name=$1
	shift
	step "release-push-$name" "pushing $registry/$name" "$@" ||
		fail "check the address, and log in with \"docker login ${registry%%/*}\""
	grep -Eio 'digest: sha256:[0-9a-f]{64}' "$logs/release-push-$name.log" | tail -n 1 | grep -o 'sha256.*' ||
		fail "the push of $registry/$name reported no digest"
}

push_images() {
	for part in $parts; do
		digest=$(push "$part" docker push "$(image_name "$part")")
		echo "$(image_name "$part")@$digest"
	done
}

pushed() {
	grep -F "$(image_name "$1")@" "$out/digests.txt"
}

annotate_chart() {
	[ "$suite" = none ] || printf '  pgvigil/sidecar-digests: "%s %s"\n' \
		"$(pushed sidecar | cut -d@ -f2)" "$(pushed "$newer" | cut -d@ -f2)"
	# shellcheck disable=SC2046 # names without blanks
	[ -z "${SOURCE_URL:-}" ] || scripts/release/catalogs.sh artifact-hub $(for part in $defaults; do pushed "$part"; done)
}

push_chart() {
	chart=$out/chart
	cp -R charts/pgvigil "$chart"
	describe_chart >>"$chart/Chart.yaml"
	annotations=$(annotate_chart)
	[ -z "$annotations" ] || printf 'annotations:\n%s\n' "$annotations" >>"$chart/Chart.yaml"
	for part in $defaults; do
		image=$(pushed "$part")
		sed -i "s|pgvigil/$part:$VERSION|$image|" "$chart/values.yaml" "$chart/README.md"
		grep -qF "image: $image" "$chart/values.yaml" || fail "the chart's $part.image is not pgvigil/$part:$VERSION"
	done
	# The images have only their builder's architecture.
	architecture=$(docker image inspect -f '{{.Architecture}}' "$registry/sidecar:$VERSION")
	sed -i "s|^nodeSelector: {}|nodeSelector: {kubernetes.io/arch: $architecture}|" "$chart/values.yaml"
	"$helm" package "$chart" --destination "$out" >/dev/null
	rm -r "$chart"
	# As Docker does, expect no TLS on the loopback interface.
	case ${registry%%[:/]*} in localhost | 127.0.0.1) plain=--plain-http ;; *) plain= ;; esac
	digest=$(push pgvigil "$helm" push $plain "$out/pgvigil-$VERSION.tgz" "oci://$registry")
	echo "$registry/pgvigil:$VERSION@$digest" >>"$out/digests.txt"
}

sign() {
	# shellcheck disable=SC2086 # options without blanks
	set -- --key "$COSIGN_KEY" $sign_options
	while read -r reference; do
		step release-sign "signing $reference" "$cosign" sign "$@" "$reference"
	done <"$out/digests.txt"
	step release-sign "signing the checksums" \
		"$cosign" sign-blob "$@" --bundle "$out/SHA256SUMS.sigstore.json" "$out/SHA256SUMS"
	printf '%s\n' "$public_key" >"$out/cosign.pub"
}

check_input
if [ "$target" = push ]; then
	build_images
	push_images
	report_omission
	exit
fi
find_tools
step release-pgbouncer "comparing Debian's patches of PgBouncer" env PGVIGIL_STAGE=demo scripts/setup/dev.sh deploy/pgbouncer/check.sh
build_images
write_files
push_images >"$out/digests.txt"
push_chart
sums=$(cd "$out" && sha256sum -- *)
printf '%s\n' "$sums" >"$out/SHA256SUMS"
if [ -n "${COSIGN_KEY:-}" ]; then sign; else say "not signed, because COSIGN_KEY is not set"; fi
report_omission
say "the release's files are in $out. To install it, run:"
say "    helm install db oci://$registry/pgvigil --version $VERSION${plain:+ $plain}"
