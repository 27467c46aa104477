//go:build linux

package e2e

import (
	"os"
	"strings"
	"testing"

	"symkeep/internal/testenv/tooltest"
)

// A buildShell runs commands in one directory against one server.
type buildShell struct {
	t           *testing.T
	dir, server string
}

// buildShellPrelude defines `build PRODUCT VERSION [FLAG...]`, which compiles and pushes the file PRODUCT-VERSION.so.
const buildShellPrelude = `
symkeep() { "$BIN" "$@"; }
build() {
	product=$1 version=$2; shift 2
	echo "const char *name(void) { return \"$product $version\"; }" | gcc -g -shared -fPIC -Wl,--build-id -xc - -o $product-$version.so
	symkeep push --product $product --version $version "$@" $product-$version.so
}
`

// want runs a script, and expects its exit status and output. A text that begins with ! must be absent.
func (s buildShell) want(code int, script string, texts ...string) {
	s.t.Helper()
	r := command(s.t, "env", "-i", "-C", s.dir, "PATH="+os.Getenv("PATH"), "HOME="+s.dir, "BIN="+bin, "SYMKEEP_SERVER="+s.server, "sh", "-ec", buildShellPrelude+script)
	output := strings.Join(strings.Fields(r.stdout+r.stderr), " ")
	ok := r.code == code
	for _, text := range texts {
		text, absent := strings.CutPrefix(text, "!")
		ok = ok && strings.Contains(output, text) != absent
	}
	if !ok {
		s.t.Errorf("%s: exit status %d, want %d and %q\n%s%s", script, r.code, code, texts, r.stdout, r.stderr)
	}
}

// TestCommitWithManyTags pushes a release whose commit has hundreds of tags, narrows the patterns, and moves it to another cluster.
func TestCommitWithManyTags(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "gcc")
	tooltest.Need(t, "git")
	sh := buildShell{t, t.TempDir(), newCluster(t, 1, nil).nodes[0].url()}
	sh.want(0, `git init -q; git -c user.name=dev -c user.email=dev@example.org commit -q --allow-empty -m one
		{ seq -f 'component-%g/v2.0.0' 600; echo nightly; echo shipped-7; } | sed 's|.*|create refs/tags/& HEAD|' | git update-ref --stdin`)
	sh.want(0, "build game 57; build demo 57 --tag nightly", "pinned by its tag", "seems unrelated")
	sh.want(0, "symkeep symstore add /f game-57.so /s $SYMKEEP_SERVER /t legacy /v 1")
	sh.want(2, "symkeep retention set --pin-tags 'shipped-*, !nightly' --unpin-other-tags", "would unpin 1 package", "demo 57 1 nightly", "!another tag")
	sh.want(0, "symkeep retention set --pin-tags 'shipped-*, !nightly' --unpin-other-tags --yes; symkeep package show game 57", "its tag shipped-7", "other tags")
	sh.want(0, "build game 58 --json", `"pin":"pinned by its tag shipped-7"`)
	sh.want(0, "symkeep fetch --product game --version 57 -o exported")

	sh.server = newCluster(t, 1, nil).nodes[0].url()
	sh.want(0, "symkeep retention set --pin-tags 'shipped-*'; symkeep import exported; symkeep package show game 57", "pin pinned by its tag shipped-7")
}

// TestShippedReleasesAreKept protects releases with Git tags, late pins and recorded dependencies.
func TestShippedReleasesAreKept(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "gcc")
	tooltest.Need(t, "git")
	sh := buildShell{t, t.TempDir(), newCluster(t, 1, nil).nodes[0].url()}
	sh.want(0, "git init -q; git -c user.name=dev -c user.email=dev@example.org commit -q --allow-empty -m one")
	sh.want(0, "build engine 101; build engine 102; build tool 1.0; build tool v1.0; build tool 11.0", "!pinned")

	sh.want(0, "git tag v1.0; build game 1.0", "pinned by its tag v1.0")
	sh.want(0, "symkeep symstore add /f game-1.0.so /s $SYMKEEP_SERVER /t legacy /v 1; symkeep package show legacy 1", "pinned by its tag v1.0")
	sh.want(0, "git tag ship-7; symkeep retention set --pin-tags 'ship-*'; build demo 1.0 --json", `"pin":"pinned by its tag ship-7"`)

	sh.want(0, "symkeep package pin tool 1.0 --reason shipped", "pin: 2 of 2 packages", "!11.0")
	sh.want(0, "symkeep package show tool v1.0", ": shipped")
	sh.want(0, "symkeep package unpin tool v1.0; symkeep package show tool 1.0", "unpin: 2 of 2 packages", "!shipped")
	sh.want(1, "symkeep package pin tool 2.0", "no package")
	sh.want(2, "symkeep package unpin tool ''", "must not be empty")
	sh.want(2, "symkeep package delete tool 1.0", "delete 2 packages")
	sh.want(1, "symkeep package delete --version 11.0 --yes; symkeep package pin tool 11.0", "package undelete", "no good package")

	sh.want(0, "symkeep retention set 'product=engine last=1' 'product=tool days=30'", "2 of 7 packages will expire in 30 days", "from engine, tool, where nothing is pinned")
	sh.want(0, `symkeep token create --role reader reader >reader
		for product in engine game; do symkeep token create --role pusher --product $product $product >$product; done`)
	const check = "symkeep release check game 1.0 game-1.0.so engine-101.so --token-file "
	sh.want(0, check+"reader", "is complete", "warning: game 1.0 ships files from engine 101", "!Retention keeps")
	sh.want(1, check+"engine", "!is complete")
	sh.want(0, "symkeep retention preview", "engine 101 delete")
	for _, token := range []string{"game", "reader"} {
		sh.want(0, check+token, "Retention keeps the symbols from engine 101", "!warning")
	}
	sh.want(0, "symkeep retention preview", "engine 101 keep", "game 1.0 ships engine-101.so")
	sh.want(1, "symkeep package purge --product engine --version 101 --yes --token-file engine", "a pinned release of another product", "!game 1.0")
	sh.want(0, "symkeep release check game 1.0")
	const engineID = "$(symkeep package list --product engine --version 101 | awk 'NR == 2 { print $1 }')"
	sh.want(0, "id="+engineID+"; symkeep package unpin --token-file engine $id; symkeep package purge --token-file engine $id",
		"a pinned release of another product", "1 other package will lose required files", "!game 1.0")
	sh.want(3, "symkeep release check game 1.0", "engine-101.so", "was deleted")
	sh.want(0, "symkeep release accept game --all 1.0; symkeep release check game 1.0", "is complete")

	sh.want(0, "git tag -d v1.0 ship-7; build kiosk 1 --label commit=aaaaaaa; symkeep release check kiosk 1 kiosk-1.so", "!warning:", "!Retention keeps")
	sh.want(0, "mv engine-102.so later.so; symkeep push --product kiosk --version 1 --label commit=bbbbbbb --tag ship-8 later.so")
	sh.want(0, "symkeep release check kiosk 1", "keep 1 binary in 1 other package")
	sh.want(0, "symkeep release dependencies kiosk 1 --withdraw-inherited; symkeep release check kiosk 1", "kiosk-1.so", "withdrawn", "!inherited from")
	sh.want(2, "symkeep retention set --pin-tags 'release-*' --unpin-other-tags", "would unpin 2 packages", "ship-8, ship-7")
	sh.want(0, "symkeep retention set --pin-tags 'release-*' --unpin-other-tags --yes; symkeep package show game 1.0", "unpinned 2 packages", "its tag v1.0")
}
