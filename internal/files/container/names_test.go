package container_test

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"testing"

	"symkeep/internal/files/container"
)

// unicodePath makes the extra field that holds the name of the member which a header calls name.
func unicodePath(name, unicode string) []byte {
	le := binary.LittleEndian
	b := le.AppendUint16([]byte("\x99\x99\x01\x00x"), 0x7075) // behind a field of another kind
	b = append(le.AppendUint16(b, uint16(5+len(unicode))), 1)
	return append(le.AppendUint32(b, crc32.ChecksumIEEE([]byte(name))), unicode...)
}

// rawZip packs members under names as they are given; flagged sets the flag for UTF-8.
func rawZip(t *testing.T, flagged bool, headers ...zip.FileHeader) []byte {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, h := range headers {
		h.NonUTF8 = !flagged
		if _, err := z.CreateHeader(&h); err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestZipNames(t *testing.T) {
	const oem = "Gr\x94\xe1e \x9aber.exe" // "Größe Über.exe" in CP437
	for _, tt := range []struct {
		archive string
		flagged bool
		header  zip.FileHeader
		want    string
	}{
		{"a.zip", false, zip.FileHeader{Name: oem}, "Größe Über.exe"},
		{"a.zip", false, zip.FileHeader{Name: "Größe Über.exe"}, "Größe Über.exe"},
		{"a.zip", true, zip.FileHeader{Name: "Größe Über.exe"}, "Größe Über.exe"},
		{"a.zip", false, zip.FileHeader{Name: "??.exe", Extra: unicodePath("??.exe", "日本.exe")}, "日本.exe"},
		{"a.zip", false, zip.FileHeader{Name: oem, Extra: unicodePath("renamed.exe", "日本.exe")}, "Größe Über.exe"},
		{"a.zip", false, zip.FileHeader{Name: "a.exe", Extra: unicodePath("a.exe", "\xff")}, "a.exe"},
		{"a.zip", false, zip.FileHeader{Name: "a.exe", Extra: unicodePath("a.exe", "日本.exe")[:14]}, "a.exe"},
		{"a.zip", true, zip.FileHeader{Name: "My%20App.exe"}, "My%20App.exe"},
		{"a.nupkg", true, zip.FileHeader{Name: "lib/My%20App.exe"}, "lib/My App.exe"},
		{"a-full.nupkg", true, zip.FileHeader{Name: "Gr%C3%B6%c3%9fe%2Bx.exe"}, "Größe+x.exe"},
		{"A.MSIX", true, zip.FileHeader{Name: `VFS\My%20App.exe`}, "VFS/My App.exe"},
		{"a.appx", true, zip.FileHeader{Name: "100%.exe"}, "100%.exe"},
		{"a.snupkg", true, zip.FileHeader{Name: "%2e%2e/a%2Fb/%ff%zz%2/%2541.pdb"}, "%2e%2e/a%2Fb/%ff%zz%2/%41.pdb"},
	} {
		got, err := walk(tt.archive, rawZip(t, tt.flagged, tt.header), container.DefaultLimits())
		if err != nil || len(got) != 1 || got[0].path != tt.want {
			t.Errorf("Walk(%s) with a member %q = %q, %v; want %q", tt.archive, tt.header.Name, got, err, tt.want)
		}
	}
	types := rawZip(t, true, zip.FileHeader{Name: "My%20App.exe"}, zip.FileHeader{Name: "[Content_Types].xml"})
	if got, err := walk("renamed.zip", types, container.DefaultLimits()); err != nil || got[0].path != "My App.exe" {
		t.Errorf("Walk of a package called renamed.zip = %q, %v; want My App.exe", got, err)
	}
}

// TestOddNames has names in a code page that the archive does not tell.
func TestOddNames(t *testing.T) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, h := range []tar.Header{{Name: "Gr\xf6\xdfe.so"}, {Name: "\x80.so", Typeflag: tar.TypeLink, Linkname: "Gr\xf6\xdfe.so"}} {
		h.Format = tar.FormatGNU
		if err := w.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
	}
	w.Close()
	odd := []member{{"Gr\xf6\xdfe.so", ""}}
	for name, in := range map[string][]byte{"a.tar": b.Bytes(), "a.rpm": rpmOf(cpioOf(odd)), "a.cab": cabOf(0, odd, []byte("x"))} {
		got, err := walk(name, in, container.DefaultLimits())
		if err != nil || got[0].path != "Größe.so" || name == "a.tar" && got[1].path != "€.so" {
			t.Errorf("Walk(%s) = %q, %v; want Größe.so first", name, got, err)
		}
	}
}
