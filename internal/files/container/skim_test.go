package container_test

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/files/container"
)

type walker func(context.Context, container.Source, *container.Budget, func(container.Member) error) error

// listed returns the path and the content of each member.
func listed(ctx context.Context, walk walker, b []byte) (members []string, err error) {
	src := container.Source{ReaderAt: bytes.NewReader(b), Size: int64(len(b)), Name: "a.tar"}
	err = walk(ctx, src, container.NewBudget(container.DefaultLimits(), src.Size), func(m container.Member) error {
		var body []byte
		if m.Reader != nil {
			body, _ = io.ReadAll(io.LimitReader(m.Reader, 4))
		}
		members = append(members, m.Path+" "+string(body))
		return nil
	})
	return members, err
}

func mixedTar(t testing.TB, format tar.Format) []byte {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	long := strings.Repeat("folder/", 20)
	for _, h := range []tar.Header{
		{Name: "bin/", Typeflag: tar.TypeDir}, {Name: "bin/a", Size: 513}, {Name: "empty"}, {Name: long + "b", Size: 512},
		{Name: "soft", Typeflag: tar.TypeSymlink, Linkname: "bin/a"}, {Name: "hard", Typeflag: tar.TypeLink, Linkname: "bin/a"}, {Name: "last", Size: 3},
	} {
		if h.Format = format; format == tar.FormatPAX {
			h.PAXRecords = map[string]string{"path": h.Name, "comment": "x"}
		}
		if err := w.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
		w.Write(bytes.Repeat([]byte(h.Name[:1]), int(h.Size)))
	}
	w.Close()
	return b.Bytes()
}

func TestSkim(t *testing.T) {
	for _, format := range []tar.Format{tar.FormatUSTAR, tar.FormatGNU, tar.FormatPAX} {
		b := gzipOf(t, mixedTar(t, format))
		want, err := listed(t.Context(), container.Walk, b)
		if err != nil || len(want) != 5 {
			t.Fatalf("%v: Walk = %q, %v", format, want, err)
		}
		if got, err := listed(t.Context(), container.Skim, b); err != nil || !slices.Equal(got, want) {
			t.Errorf("%v: Skim = %q, %v, want %q", format, got, err, want)
		}
	}
}

func FuzzSkim(f *testing.F) {
	f.Add(mixedTar(f, tar.FormatGNU))
	f.Add(mixedTar(f, tar.FormatPAX))
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, err := listed(t.Context(), container.Skim, b); err != nil && !container.Faulty(err) {
			t.Errorf("Skim = %v, want an error of the container", err)
		}
	})
}
