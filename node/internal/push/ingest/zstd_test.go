package ingest_test

import (
	"archive/zip"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"

	"symkeep/internal/api"
	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/store/cab"
	"symkeep/node/nodetest/partstest"
	"symkeep/raftfsm"
)

const largeSize = cab.GroupSize + 70_000

func sendPart(n *partstest.Server, p upload.Part, body []byte) error {
	_, err := n.API.SendPart(n.T.Context(), p, api.PartBody{Reader: bytes.NewReader(body), Size: int64(len(body))})
	return err
}

// inParts returns a function that pushes a file in parts of some size, which encode appends.
func inParts(e upload.Encoding, size int, encode func(dst, raw []byte) []byte) func(*partstest.Server, partstest.File) {
	return func(n *partstest.Server, f partstest.File) {
		p := upload.Part{Package: n.Open(f.Digest().String(), f), Digest: f.Digest(), Encoding: e}
		for raw := range slices.Chunk(f.Bytes, size) {
			if err := sendPart(n, p, encode(nil, raw)); err != nil {
				n.T.Fatal(err)
			}
			p.Offset += int64(len(raw))
		}
		n.Finish(p.Package, f)
	}
}

func unchanged(_, raw []byte) []byte { return raw }

// plainPushes are the ways in which a node receives an uncompressed file.
var plainPushes = map[string]func(*partstest.Server, partstest.File){
	"one request": func(n *partstest.Server, f partstest.File) { n.Push(f.Digest().String(), f) },
	"raw parts":   inParts(upload.Raw, 500_000, unchanged),
	"archive": func(n *partstest.Server, f partstest.File) {
		if _, err := n.PutArchive(n.Open(f.Digest().String()), "a.zip", partstest.ArchiveOf(n.T, f)); err != nil {
			n.T.Fatal(err)
		}
	},
	"other uploader": func(n *partstest.Server, f partstest.File) {
		submit(n, upload.Description{Product: "app", Version: f.Digest().String()[:8]}, f)
	},
}

func wantContainer(n *partstest.Server, what string, f partstest.File, want catalog.Container) {
	n.T.Helper()
	file, stored, err := n.Blobs.OpenBlob(f.Digest())
	if err != nil {
		n.T.Fatalf("%s: %v", what, err)
	}
	defer file.Close()
	if _, err := cab.VerifyRaw(n.T.Context(), file, stored.Packed.Size); err != nil || stored.Packed.Container != want {
		n.T.Errorf("%s: %s is stored as %s (%v), want %s", what, f.Path, stored.Packed.Container, err, want)
	}
}

func TestContainerOfPushedFiles(t *testing.T) {
	raised, unraised := partstest.Start(t), partstest.StartAt(t, raftfsm.PreviousFeature)
	var seed uint64
	check := func(n *partstest.Server, what string, push func(*partstest.Server, partstest.File), name string, size int, want catalog.Container) {
		seed++
		f, _ := partstest.LargeELF(t, name, seed, size)
		push(n, f)
		wantContainer(n, what, f, want)
	}
	for what, push := range plainPushes {
		check(raised, what, push, "tiny.debug", largeSize, catalog.ContainerZstd)
		check(raised, what, push, "tiny.zlib.debug", largeSize, catalog.ContainerCab)
		check(unraised, what+" before the raise", push, "tiny.debug", largeSize, catalog.ContainerCab)
	}
	check(raised, "1 MiB", plainPushes["one request"], "tiny.debug", 1<<20, catalog.ContainerCab)
	check(raised, "older client", inParts(upload.MSZIP, cab.GroupSize, cab.AppendBlocks), "tiny.debug", largeSize, catalog.ContainerCab)
	zstdParts := inParts(upload.Zstd, cab.GroupSize, cab.AppendZstdBlock)
	check(raised, "zstd parts", zstdParts, "tiny.debug", largeSize, catalog.ContainerZstd)
	check(raised, "zstd parts", zstdParts, "tiny.zlib-gnu.debug", largeSize, catalog.ContainerCab)

	text := partstest.Breakpad(1, largeSize)
	zstdParts(raised, text)
	wantContainer(raised, "zstd parts", text, catalog.ContainerCab)
}

func TestZstdPartBeforeTheRaise(t *testing.T) {
	n := partstest.StartAt(t, raftfsm.PreviousFeature)
	f, _ := partstest.LargeELF(t, "tiny.debug", 1, largeSize)
	p := upload.Part{Package: n.Open("a", f), Digest: f.Digest(), Encoding: upload.Zstd}
	if err := sendPart(n, p, cab.AppendZstdBlock(nil, f.Bytes[:cab.GroupSize])); !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("SendPart = %v, want ErrInvalid", err)
	}
	receipt := catalog.Receipt{Packed: catalog.Packed{Container: catalog.ContainerZstd}}
	if raftfsm.CheckAppend(raftfsm.PutReceipts{Receipts: []catalog.Receipt{receipt}}, raftfsm.PreviousFeature) == nil {
		t.Error("a receipt for a zstd blob may be appended before the raise")
	}
}

// TestInterleavedUploads has one push send small blocks, a second one take over with a zstd block, and an older client finish the
// same file first.
func TestInterleavedUploads(t *testing.T) {
	n := partstest.Start(t)
	for seed, want := range []catalog.Container{catalog.ContainerZstd, catalog.ContainerCab} {
		f, lookup := partstest.LargeELF(t, "tiny.debug", uint64(seed), largeSize)
		first, last := f.Bytes[:cab.GroupSize], f.Bytes[cab.GroupSize:]
		p := upload.Part{Package: n.Open(fmt.Sprint(seed), f), Digest: f.Digest(), Encoding: upload.Zstd}
		err := errors.Join(sendPart(n, p, cab.AppendBlocks(nil, first[:64<<10])), sendPart(n, p, cab.AppendZstdBlock(nil, first)))
		if want == catalog.ContainerCab {
			inParts(upload.MSZIP, cab.GroupSize, cab.AppendBlocks)(n, f)
		}
		p.Offset = cab.GroupSize
		if err := errors.Join(err, sendPart(n, p, cab.AppendBlocks(nil, last))); err != nil {
			t.Fatal(err)
		}
		wantContainer(n, "interleaved", f, want)
		n.Finish(p.Package, f)
		if _, got := n.Get(lookup); !bytes.Equal(got, f.Bytes) {
			t.Errorf("%s: served %d other bytes", want, len(got))
		}
	}
}

func get(n *partstest.Server, path string, header http.Header) (*http.Response, []byte) {
	req, _ := http.NewRequestWithContext(n.T.Context(), "GET", n.API.Base()+path, nil)
	req.Header = header
	resp, err := n.Web.Do(req)
	if err != nil {
		n.T.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		n.T.Fatal(err)
	}
	return resp, body
}

func TestServeZstdBlob(t *testing.T) {
	n := partstest.Start(t)
	f, lookup := partstest.LargeELF(t, "tiny.debug", 1, largeSize)
	id := n.Push("a", f)
	ssqp := "/_.debug/elf-buildid-sym-" + lookup[len("/buildid/"):len(lookup)-len("/debuginfo")] + "/_.debug"
	exported := "/api/v1/packages/" + string(id) + "/files/0"
	const libcurl, elfutils = "deflate, gzip, br, zstd", "elfutils/0.188,Linux/x86_64,debian/12"
	for _, tt := range []struct {
		agent, offered, path, ranged, want string
	}{
		{agent: elfutils, offered: libcurl, want: "zstd"},
		{agent: "curl/7.88.1", offered: "zstd", want: "zstd"},
		{agent: "symkeep", offered: "gzip, zstd", want: "zstd"},
		{offered: libcurl, want: "zstd"}, // LLVM
		{offered: "gzip, br, zstd, deflate"},
		{agent: "Python/3.13 aiohttp/3.13.0", offered: "gzip, deflate, zstd"},
		{agent: elfutils, offered: "deflate, gzip"},
		{agent: elfutils, offered: "gzip, zstd;q=0"},
		{agent: elfutils, offered: libcurl, path: ssqp},
		{agent: "curl/7.88.1", offered: libcurl, path: exported},
		{agent: "Go-http-client/1.1 symkeep", offered: "gzip, zstd", path: exported, want: "zstd"},
		{agent: elfutils, offered: libcurl, ranged: "bytes=1048570-"},
	} {
		header := http.Header{"User-Agent": {tt.agent}, "Accept-Encoding": {tt.offered}}
		want := f.Bytes
		if tt.ranged != "" {
			header.Set("Range", tt.ranged)
			want = want[1048570:]
		}
		resp, body := get(n, cmp.Or(tt.path, lookup), header) //nolint:bodyclose // get has closed it
		if got := resp.Header.Get("Content-Encoding"); got != tt.want || resp.ContentLength != int64(len(body)) {
			t.Errorf("%+v: encoding %q and Content-Length %d for %d bytes", tt, got, resp.ContentLength, len(body))
		}
		if tt.want == "zstd" {
			body, _ = zstd.DecodeTo(nil, body)
			if vary := resp.Header.Get("Vary"); vary != "Accept-Encoding, User-Agent" {
				t.Errorf("%+v: Vary = %q", tt, vary)
			}
		}
		if !bytes.Equal(body, want) {
			t.Errorf("%+v: status %d with %d other bytes", tt, resp.StatusCode, len(body))
		}
	}

	_, body := n.Get("/api/v1/packages/" + string(id) + "/zip")
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	if err != nil {
		t.Fatalf("zip: %v: %.200q", err, body)
	}
	i := slices.IndexFunc(archive.File, func(m *zip.File) bool { return m.UncompressedSize64 == largeSize })
	member, _ := archive.File[i].Open()
	if got, err := io.ReadAll(member); err != nil || !bytes.Equal(got, f.Bytes) {
		t.Errorf("the zip archive has %d other bytes: %v", len(got), err)
	}
}
