package walk_test

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/files/walk"
)

// makeTree creates files that contain their own path, and links of the form "NAME -> TARGET". $T stands for the directory.
func makeTree(t *testing.T, entries ...string) {
	dir := t.TempDir()
	t.Chdir(dir)
	for _, entry := range entries {
		name, target, isLink := strings.Cut(strings.ReplaceAll(entry, "$T", dir), " -> ")
		err := os.MkdirAll(filepath.Dir(name), 0o777)
		if err == nil && isLink {
			err = os.Symlink(target, name)
		} else if err == nil {
			err = os.WriteFile(name, []byte(entry), 0o666)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestLinksInImages(t *testing.T) {
	type contents = map[string]string // by path in the package
	for _, tt := range []struct {
		name, arg string
		tree      []string
		want      contents
	}{
		{"absolute", "root", []string{"host/gawk", "root$T/host/gawk", "root/usr/bin/awk -> $T/host/gawk"}, nil},
		{"missing in the image", "root", []string{"host/a.efi", "root/etc/x", "root/usr/a.efi -> $T/host/a.efi"}, contents{"etc/x": "root/etc/x"}},
		{"chain", "out/root/usr/bin", []string{"out/root/usr/lib/sh", "out/root/usr/bin/a -> ../../etc/a", "out/root/etc/a -> /lib/sh", "out/root/lib -> /usr/lib"},
			contents{"a": "out/root/usr/lib/sh"}},
		{"image in a subdirectory", "out", []string{"out/root/etc/x", "out/root/usr/bin/sh -> /bin/sh"}, contents{"root/etc/x": "out/root/etc/x"}},
		{"above the root", "root", []string{"gawk", "root/etc/x", "root/usr/awk -> ../../gawk"}, contents{"etc/x": "root/etc/x"}},
		{"loop", "root", []string{"root/etc/x", "root/usr/a.efi -> /usr/a.efi"}, contents{"etc/x": "root/etc/x"}},
		{"argument", "root/usr/bin/sh", []string{"root/bin/sh", "root/usr/bin/sh -> /bin/sh"}, contents{"sh": "root/bin/sh"}},
		{"pattern", "root/b*/sh", []string{"root/usr/bin/sh", "root/bin -> /usr/bin"}, contents{"bin/sh": "root/usr/bin/sh"}},
		{"staging directory", "stage", []string{"build/app", "stage/usr/bin/app -> $T/build/app", "stage/usr/bin/sh -> /bin/sh"}, contents{"usr/bin/app": "build/app"}},
		{"build directory", "out", []string{"cache/a", "cache/b", "out/a -> $T/cache/a", "out/b -> ../cache/b"}, contents{"a": "cache/a", "b": "cache/b"}},
		{"beside usr", "project", []string{"usr/bin/x", "etc/x", "cache/a", "project/a -> $T/cache/a"}, contents{"a": "cache/a"}},
		{"Nix and Bazel", "root/usr", []string{"nix/store/h/a", "c/execroot/b", "root/etc/x", "root/usr/a -> $T/nix/store/h/a", "root/usr/b -> $T/c/execroot/b"},
			contents{"a": "nix/store/h/a", "b": "c/execroot/b"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			makeTree(t, tt.tree...)
			if tt.want == nil {
				dir, _ := os.Getwd()
				tt.want = contents{dir[1:] + "/host/gawk": "root$T/host/gawk"}
			}
			files, err := walk.Files([]string{tt.arg}, &walk.Exclusion{}, func(string, string) {})
			got := contents{}
			for _, f := range files {
				text, _ := os.ReadFile(f.Local)
				got[f.Path] = string(text)
			}
			if err != nil || !maps.Equal(got, tt.want) {
				t.Errorf("Files(%q) = %v, %v, want %v", tt.arg, got, err, tt.want)
			}
		})
	}
}

func TestLinkedFoldersInImage(t *testing.T) {
	makeTree(t, "root/etc/x", "root/usr/x", "root/run/x", "root/var/run -> /run", "root/var/proc -> /proc")
	walk.Readable([]string{"root"}, func(path string, err error) { t.Errorf("%s: %v, want no failure", path, err) })
}

func TestArgumentLeavesImage(t *testing.T) {
	makeTree(t, "root/etc/x", "root/usr/sh -> /bin/sh")
	if files, err := walk.Files([]string{"root/usr/sh"}, &walk.Exclusion{}, nil); !errors.Is(err, walk.ErrUsage) {
		t.Errorf("Files = %v, %v, want a usage error", files, err)
	}
}
