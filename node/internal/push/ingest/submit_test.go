package ingest_test

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/partstest"
)

// submit makes a package of files, and returns it with its verdict.
func submit(n *partstest.Server, about upload.Description, files ...partstest.File) catalog.Package {
	n.T.Helper()
	id, err := n.Ingester.Submit(n.T.Context(), func(d upload.Draft) (upload.Description, error) {
		for _, f := range files {
			if err := d.Add(n.T.Context(), f.Path, bytes.NewReader(f.Bytes)); err != nil {
				return about, err
			}
		}
		return about, nil
	})
	if err != nil {
		n.T.Fatal(err)
	}
	return n.Await(id).Package
}

// TestSubmit checks that files, archives and sources become one package, and that refused input leaves the draft usable.
func TestSubmit(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		ctx, a, b, c := t.Context(), partstest.Breakpad(81, 200), partstest.Breakpad(82, 200), partstest.Breakpad(83, 200)
		today := time.Now().UTC().Format(time.DateOnly) // of the simulation
		id, err := n.Ingester.Submit(ctx, func(d upload.Draft) (upload.Description, error) {
			archive, err := d.Keep(ctx, bytes.NewReader(partstest.ArchiveOf(t, c, partstest.File{Path: "README", Bytes: []byte("text")})))
			if err != nil {
				t.Fatal(err)
			}
			for i, tt := range []struct{ got, want error }{
				{d.Add(ctx, "same.sym", bytes.NewReader(a.Bytes)), nil},
				{d.Add(ctx, "same.sym", bytes.NewReader(a.Bytes)), nil},
				{d.Add(ctx, "same.sym", bytes.NewReader(b.Bytes)), nil},
				{d.AddArchive(ctx, "more.zip", archive), nil},
				{d.AddSource(`C:\src\a.c`, strings.NewReader("int a;")), nil},
				{d.AddSource("C:/src/a.c", strings.NewReader("int b;")), nil},
				{d.AddSource("/", strings.NewReader("int c;")), catalog.ErrInvalid},
				{d.Add(ctx, "empty.sym", strings.NewReader("")), catalog.ErrInvalid},
				{d.Add(ctx, "../up.sym", bytes.NewReader(a.Bytes)), catalog.ErrInvalid},
				{d.Add(ctx, "cut.sym", iotest.ErrReader(io.ErrUnexpectedEOF)), catalog.ErrUnavailable},
				{d.AddArchive(ctx, "cut.zip", io.NewSectionReader(archive, 0, 60)), catalog.ErrInvalid},
			} {
				if tt.want != nil {
					partstest.WantError(t, "call of the draft", tt.got, tt.want)
				} else if tt.got != nil {
					t.Errorf("call %d = %v, want nil", i, tt.got)
				}
			}
			return upload.Description{Client: "test", Product: "drafted"}, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if p := n.Await(id); p.State != catalog.StateGood || p.Version != today || p.Labels[catalog.LabelClient] != "test" {
			t.Errorf("package = %+v, want a good one of version %s with the label of the client", p, today)
		}
		files, err := n.FSM.Files(id, -1, 10)
		var got []string
		for _, f := range files {
			got = append(got, f.Path+f.Source)
		}
		if want := []string{"same.sym", b.Digest().String()[:16] + "/same.sym", "more.zip/" + c.Path, ".source/C%3A/src/a.c/C:/src/a.c"}; err != nil || !slices.Equal(got, want) {
			t.Errorf("files = %q, %v, want %q", got, err, want)
		}
		for _, f := range []partstest.File{a, b, c} {
			n.Serves(f)
		}
		_, err = n.Ingester.Submit(ctx, func(upload.Draft) (upload.Description, error) { return upload.Description{Product: "drafted"}, nil })
		partstest.WantError(t, "empty draft", err, upload.ErrNoFiles)
		if left := spooled(n); left != nil {
			t.Errorf("drafts have left %q", left)
		}
	})
}

// TestSubmitTurns checks that only four drafts at a time get an archive to open.
func TestSubmitTurns(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // of the simulation
		defer cancel()
		kept := 0
		var fill func(upload.Draft) (upload.Description, error)
		fill = func(d upload.Draft) (_ upload.Description, err error) {
			archive, err := d.Keep(ctx, strings.NewReader("archive"))
			if err != nil {
				t.Fatal(err)
			}
			if _, err = io.ReadAll(archive); err == nil {
				if kept++; kept <= 4 {
					_, err = n.Ingester.Submit(ctx, fill)
				}
			}
			return upload.Description{}, err
		}
		_, err := n.Ingester.Submit(ctx, fill)
		partstest.WantError(t, "fifth draft", err, catalog.ErrUnavailable)
		if kept != 4 {
			t.Errorf("%d drafts have an archive at once, want 4", kept)
		}
	})
}

// TestSubmitWithKey checks that a key finds its package, and gets a new one after a failure or a deletion.
func TestSubmitWithKey(t *testing.T) {
	memnet.Simulate(t, func(t *testing.T) {
		n := partstest.Start(t)
		ctx, good := t.Context(), partstest.Breakpad(84, 200)
		about := upload.Description{Client: "test", Product: "keyed", Version: "1", Key: "k"}
		_, err := n.Ingester.FindUpload(ctx, about.Product, about.Key)
		partstest.WantError(t, "unused key", err, catalog.ErrNotFound)

		failed := submit(n, about, partstest.File{Path: "notes", Bytes: []byte("no symbols")})
		opened, err := n.Ingester.OpenUpload(ctx, about)
		if err != nil || failed.State != catalog.StateFailed || opened.Package == failed.ID {
			t.Fatalf("OpenUpload after %+v = %+v, %v, want a new package after a failed one", failed, opened, err)
		}
		for range 2 {
			if p := submit(n, about, good); p.ID != opened.Package || p.State != catalog.StateGood {
				t.Errorf("package = %+v, want the good package %s", p, opened.Package)
			}
		}
		if other := submit(n, upload.Description{Product: "other", Key: about.Key}, good); other.Product != "other" {
			t.Errorf("package of another product = %+v", other)
		}
		if err := n.Packages.DeletePackage(ctx, opened.Package, api.DeleteRequest{By: "test"}); err != nil {
			t.Fatal(err)
		}
		again := submit(n, about, good)
		if p, err := n.Ingester.FindUpload(ctx, about.Product, about.Key); err != nil || p.ID != again.ID || p.State != catalog.StateGood {
			t.Errorf("FindUpload = %+v, %v, want the good package %s", p, err, again.ID)
		}
	})
}
