#!/bin/bash
# image-check.sh   build the container image without a registry, and run it
#
# Debian as debootstrap installs it takes the place of both base images, and modules come from this machine. Podman takes
# the place of Docker, in a network namespace. The script runs the first block under "Containers" in docs/install.md,
# and adds the restrictions of deploy/kubernetes. The node must take a push with a token, back it up to a directory, and
# offer the CLI for every platform. To build fewer of them, set SYSTEMS=linux/amd64.
# Needs: root, go, curl, buildah, podman, runc, debootstrap. It takes minutes.
set -euo pipefail
cd "$(dirname "$0")/.."
mkdir -p tmp
tmp=$(mktemp -d -p "$PWD/tmp" image-XXXXXX)
space=symkeep-image-$$
store=(--root "$tmp/storage" --runroot "$tmp/run" --storage-driver overlay)
podman() { command podman "${store[@]}" --runtime runc --cgroup-manager cgroupfs "$@"; }
buildah() { command buildah "${store[@]}" "$@"; }
inside() { nsenter --net="/run/netns/$space" "$@"; }
clean() {
	podman rm --force --all >/dev/null 2>&1 || true
	ip netns del "$space" 2>/dev/null || true
	buildah rm --all >/dev/null 2>&1 || true
	umount "$tmp/storage/overlay" 2>/dev/null || true
	rm -rf "$tmp"
}
trap clean EXIT

# stand_in IMAGE OPTION...: DEBIAN as IMAGE, with the options of buildah config.
stand_in() {
	local c
	c=$(buildah from scratch)
	buildah copy --quiet "$c" "$tmp/debian" / >/dev/null
	[[ $1 != *golang* ]] || buildah copy --quiet "$c" "$(go env GOROOT)" /usr/local/go >/dev/null
	buildah config "${@:2}" "$c"
	buildah commit --quiet --rm "$c" "$1" >/dev/null
}

debootstrap --variant=minbase --include=git,make bookworm "$tmp/debian" >"$tmp/debootstrap.log" || { tail "$tmp/debootstrap.log"; exit 1; }
path=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
stand_in "$(sed -n 's/^FROM \(.*\) AS build$/\1/p' deploy/compose/Containerfile)" \
	--env "PATH=/usr/local/go/bin:$path" --env GOPROXY=file:///modules --env GOSUMDB=off
stand_in "$(sed -n '$!{/^FROM/h};${x;s/^FROM //p}' deploy/compose/Containerfile)" --env "PATH=$path" --user 65532

go mod download
make build BIN="$tmp/bin/symkeep"
systems=${SYSTEMS:-$(sed -n 's/^ARG SYSTEMS="\(.*\)"$/\1/p' deploy/compose/Containerfile)}
repository=$PWD
docker() {
	case $1 in
	build) (cd "$repository" && buildah build --isolation chroot --pull-never --build-arg "SYSTEMS=$systems" \
		--volume "$(go env GOMODCACHE)/cache/download:/modules:ro" --volume "$(go env GOCACHE):/root/.cache/go-build" "${@:2}") ;;
	run) podman run --network "ns:/run/netns/$space" --ulimit nofile=16384 --ulimit nproc=4096 \
		--read-only --read-only-tmpfs=false --cap-drop all --security-opt no-new-privileges "${@:2}" ;;
	*) podman "$@" ;;
	esac
}
symkeep() { SYMKEEP_CONFIG_DIR=$tmp/config inside "$tmp/bin/symkeep" "$@"; }

ip netns add "$space"
inside ip link set lo up
inside ip addr add 10.9.8.7/32 dev lo
steps=$(awk '/^## Containers/ { section = 1 } section && /^```$/ { exit } block; section && /^```sh$/ { block = 1 }' docs/install.md)
cd "$tmp"
eval "$steps"
symkeep status

podman exec symkeep symkeep token create --role pusher build >token
push=(push --server https://10.9.8.7:8480 --ca ca.crt --product symkeep --version 1 --allow GEN-NOLINES bin/symkeep)
symkeep "${push[@]}" && { echo "the node accepted a push without a token"; exit 1; }
symkeep "${push[@]}" --token-file token
for system in ${systems//\//-}; do
	inside curl -fsS -o cli "http://10.9.8.7:8480/api/v1/programs/$system"
	built=$(go version -m cli)
	[[ $built = *GOARCH=${system#*-}*GOOS=${system%-*}* ]] || { echo "the CLI for $system was built for another platform"; exit 1; }
done
podman exec symkeep symkeep version

# The same node gets a backup directory, as docs/reference/backups.md describes.
podman stop --time 60 symkeep >/dev/null
podman rm symkeep >/dev/null
install -d -m 700 -o 65532 backup
docker run -d --name symkeep -v symkeep:/data -e SYMKEEP_NAME=symbols -v "$tmp/backup:/backup" -e SYMKEEP_BACKUP_DIR=/backup symkeep
podman exec symkeep symkeep cluster wait
symkeep bucket backup
symkeep backup verify backup
podman stop --time 60 symkeep >/dev/null
status=$(podman inspect --format '{{.State.ExitCode}}' symkeep)
[ "$status" = 0 ] || { podman logs symkeep; echo "the container ended with status $status, wanted 0"; exit 1; }
echo "the image works"
