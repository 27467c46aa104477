package sourcebundle_test

import (
	"bytes"
	"io"
	"maps"
	"strings"
	"testing"

	"symkeep/internal/files/container"
	"symkeep/internal/files/sourcebundle"
	"symkeep/internal/files/sourcebundle/bundletest"
	"symkeep/internal/symid"
)

// read returns the texts in a bundle, by source path.
func read(t testing.TB, bundle []byte) (map[string]string, error) {
	texts := map[string]string{}
	src := container.Source{ReaderAt: bytes.NewReader(bundle), Size: int64(len(bundle)), Name: "app"}
	return texts, sourcebundle.Walk(t.Context(), src, func(source string, r io.Reader) error {
		text, err := io.ReadAll(r)
		texts[source] = string(text)
		return err
	})
}

func withManifest(text string) []byte {
	return bundletest.Members(map[string]string{"manifest.json": text, "files/a/../b.c": "b", "files/unlisted.c": "u"})
}

func TestWalk(t *testing.T) {
	for name, tt := range map[string]struct {
		bundle []byte
		want   map[string]string
	}{
		"paths are cleaned": {
			bundletest.Sources(map[string]string{"/src/inc/../a.c": "a", `C:\src\b.c`: "b", "./c.c": "c"}),
			map[string]string{"/src/a.c": "a", "/C:/src/b.c": "b", "/c.c": "c"},
		},
		"unusable files are skipped": {bundletest.Sources(map[string]string{"/empty.c": "", "/a\nb.c": "a", "": "b"}), nil},
		"member with dots":           {withManifest(`{"files":{"files/a/../b.c":{"path":"/b.c"}}}`), map[string]string{"/b.c": "b"}},
		"entry with only a URL":      {withManifest(`{"files":{"files/a/../b.c":{"url":"~/b.js"}}}`), nil},
		"no files":                   {withManifest(`{}`), nil},
	} {
		if got, err := read(t, tt.bundle); err != nil || !maps.Equal(got, tt.want) {
			t.Errorf("%s: Walk = %q, %v, want %q", name, got, err, tt.want)
		}
	}
}

func TestDamage(t *testing.T) {
	good := bundletest.Sources(map[string]string{"/a.c": "a"})
	for want, bundle := range map[string][]byte{
		"4 bytes":                  good[:4],
		"version 3":                append([]byte("SYSB\x03"), good[5:]...),
		"not a valid zip":          good[:len(good)-30],
		"manifest.json is missing": bundletest.Members(map[string]string{"files/a.c": "a"}),
		"unexpected end of JSON":   withManifest(`{"files":`),
		"is not an object":         withManifest(`{"files":[1]}`),
		"cannot unmarshal":         withManifest(`{"files":{"a":{"path":1}}}`),
	} {
		if _, err := read(t, bundle); !container.Faulty(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("Walk = %v, want a faulty bundle with %q", err, want)
		}
	}
}

// FuzzWalk uses its input as a bundle and as a manifest, because few changes of a zip pass its checksums.
func FuzzWalk(f *testing.F) {
	f.Add(bundletest.Sources(map[string]string{"/src/a.c": "a", `C:\b.c`: "b"}))
	f.Add([]byte(`{"files":{"files/b.c":{"type":"source","path":"/b.c","headers":{"a":"b"}}},"arch":"x86"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, bundle := range [][]byte{data, withManifest(string(data))} {
			texts, err := read(t, bundle)
			if err != nil && !container.Faulty(err) {
				t.Fatalf("Walk = %v, want an error about the bundle", err)
			}
			for source := range texts {
				if err := symid.CheckSource(source); err != nil {
					t.Fatal(err)
				}
			}
		}
	})
}
