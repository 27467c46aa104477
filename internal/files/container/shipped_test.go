package container_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/symfile/symfiletest"
	"symkeep/internal/testenv/tooltest"
)

// tree has files of several blocks, a hole, equal files, and a name beyond ASCII. It is sorted.
var tree = []member{
	{"bin/app.exe", text(20_000)}, {"bin/copy.exe", text(20_000)}, {"bin/empty", ""},
	{"bin/hole", strings.Repeat("\x00", 8192) + text(4096)}, {"bin/zubehör für shop.dll", text(33)},
}

// packTree runs a command line that packs the folder bin into out.
func packTree(t testing.TB, members []member, out, line string) []byte {
	t.Helper()
	tooltest.Need(t, strings.Fields(line)[0])
	return pack(t, members, out, "sh", "-c", "export LC_ALL=C.UTF-8; ln -s app.exe bin/link; "+line)
}

func sevenZipOf(t testing.TB, members []member, options string) []byte {
	return packTree(t, members, "a.7z", "7z a -snl "+options+" a.7z bin")
}

func squashfsOf(t testing.TB, members []member, options string) []byte {
	return packTree(t, members, "a", "mksquashfs bin a -keep-as-directory -b 8192 -nopad -mem 64M "+options)
}

func asarOf(t testing.TB, members []member) []byte {
	cache, _ := os.UserCacheDir()
	asar := tooltest.Need(t, filepath.Join(cache, "symkeep/npm/node_modules/.bin/asar"))
	return packTree(t, members, "a", "node -v; mkdir app; touch bin/outside; mv bin app; '"+asar+"' pack app a --unpack outside")
}

// msiOf installs each member into the folder bin. more has further elements of the product.
func msiOf(t testing.TB, members []member, more string) []byte {
	const guid = "12345678-1234-1234-1234-111111111111"
	var files string
	for i, m := range members {
		files += fmt.Sprintf(`<File Id="f%d" Name="F%[1]d|%s" Source="%s"/>`, i, filepath.Base(m.path), m.path)
	}
	source := `<Wix xmlns="http://schemas.microsoft.com/wix/2006/wi">
<Product Id="*" Name="Shop" Language="1033" Codepage="1252" Version="1.0.0" Manufacturer="Acme" UpgradeCode="` + guid + `">
<Package InstallerVersion="200" Compressed="yes"/>` + more + `<Directory Id="TARGETDIR" Name="SourceDir"><Directory Id="ProgramFilesFolder">
<Directory Id="D" Name="bin"><Component Id="C" Guid="` + guid + `">` + files + `</Component></Directory></Directory></Directory>
<Feature Id="F" Level="1"><ComponentRef Id="C"/></Feature></Product></Wix>`
	return packTree(t, append(slices.Clone(members), member{"a.wxs", source}), "a.msi", "wixl -o a.msi a.wxs")
}

const embedded = `<Media Id="1" Cabinet="a.cab" EmbedCab="yes"/>`

func wantMembers(t *testing.T, what string, b []byte, want []member) {
	t.Helper()
	got, err := walk("a", b, container.DefaultLimits())
	slices.SortFunc(got, func(a, b member) int { return strings.Compare(a.path, b.path) })
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%s: members = %.30q, %v, want %.30q", what, got, err, want)
	}
}

func wantRefusal(t *testing.T, name string, b []byte, l container.Limits, text string) {
	t.Helper()
	if _, err := walk(name, b, l); !container.Faulty(err) || !strings.Contains(errmsg.Line(err), text) {
		t.Errorf("walk(%s of %d bytes) = %v, want a refusal with %q", name, len(b), err, text)
	}
}

func TestSevenZip(t *testing.T) {
	for _, options := range []string{"", "-mx9 -mf=BCJ2", "-mx0 -mhc=off", "-ms=off", "-m0=lzma", "-m0=ppmd", "-m0=bzip2", "-m0=deflate"} {
		wantMembers(t, options, sevenZipOf(t, tree, options), tree)
	}
	limits := container.DefaultLimits()
	wantRefusal(t, "a.7z", sevenZipOf(t, tree, "-psecret"), limits, "is encrypted")
	wantRefusal(t, "a.7z", sevenZipOf(t, tree, "-psecret -mhe=on"), limits, "is encrypted")
	wantRefusal(t, "a.7z", sevenZipOf(t, tree, "-m0=deflate64"), limits, "recreate the archive")
	b := sevenZipOf(t, tree, "-mx0")
	b[100]++
	wantRefusal(t, "a.7z", b, limits, "checksum")

	b = sevenZipOf(t, tree, "-mhc=off -mf=off")
	b[bytes.LastIndex(b, []byte("\x21\x21\x01"))+3] = 37 // -md=1536m, which 7z records only for as much input
	binary.LittleEndian.PutUint32(b[28:], crc32.ChecksumIEEE(b[32+binary.LittleEndian.Uint64(b[12:]):]))
	binary.LittleEndian.PutUint32(b[8:], crc32.ChecksumIEEE(b[12:32]))
	wantRefusal(t, "a.7z", b, limits, "dictionary: found at least 1610612736")
}

func TestSquashfs(t *testing.T) {
	for _, options := range []string{"-comp gzip -always-use-fragments", "-comp xz -Xbcj x86", "-comp lzo -no-fragments", "-comp lz4", "-comp zstd", "-noI -noD -noF"} {
		wantMembers(t, options, squashfsOf(t, tree, options), tree)
	}
	var many []member // every table has several blocks
	for i := range 600 {
		many = append(many, member{fmt.Sprintf("bin/%0120d", i), text(4200 + i)})
	}
	wantMembers(t, "many files", squashfsOf(t, many, "-comp lz4"), many)
}

func TestAsar(t *testing.T) { wantMembers(t, "asar", asarOf(t, tree), tree) }

func TestMSI(t *testing.T) {
	b := msiOf(t, tree, embedded)
	wantMembers(t, "MSI", b, tree)
	wantMembers(t, "a long text", msiOf(t, tree, embedded+`<Property Id="LICENSE" Value="`+text(140_000)+`"/>`), tree)
	wantMembers(t, "one path twice", msiOf(t, []member{{"bin/a.dll", "x86"}, {"x64/a.dll", "x64"}}, embedded),
		[]member{{"bin/a.dll", "x86"}, {"bin/f1/a.dll", "x64"}})
	wantRefusal(t, "a.msi", bytes.Replace(b, []byte("#a.cab"), []byte("xa.cab"), 1), container.DefaultLimits(), "outside the MSI, such as bin/app.exe")

	cabinet := b[bytes.Index(b, []byte("MSCF")):]
	binary.LittleEndian.PutUint32(cabinet[bytes.Index(cabinet, []byte("f1\x00"))-12:], 0)
	wantMembers(t, "equal files with one offset, as from WiX", b, tree)
}

func TestShippedFaults(t *testing.T) {
	for name, build := range map[string]func(testing.TB) []byte{
		"a.7z":   func(t testing.TB) []byte { return sevenZipOf(t, tree, "-mhc=off") },
		"a.snap": func(t testing.TB) []byte { return squashfsOf(t, tree, "-noI -comp lzo") },
		"a.asar": func(t testing.TB) []byte { return asarOf(t, tree) },
		"a.msi":  func(t testing.TB) []byte { return msiOf(t, tree, embedded) },
	} {
		t.Run(name, func(t *testing.T) {
			b := build(t)
			for _, size := range []int{100, len(b) / 2, len(b) - 520} {
				wantRefusal(t, name, b[:size], fuzzLimits, "truncated")
			}
			few, short := fuzzLimits, fuzzLimits
			few.Members, short.Bytes = 2, 30_000
			wantRefusal(t, name, b, few, "files in the archive")
			wantRefusal(t, name, b, short, "extracted bytes")
			random := rand.New(rand.NewPCG(1, 2))
			for range 300 {
				changed, at := slices.Clone(b), random.IntN(len(b))
				changed[at] = byte(random.Uint32())
				if _, err := walk(name, changed, fuzzLimits); err != nil && !container.Faulty(err) {
					t.Errorf("with byte %d changed, walk = %v, which says nothing about the content", at, err)
				}
			}
			src := container.Source{ReaderAt: bytes.NewReader(b), Size: int64(len(b)), Name: name}
			err := container.Walk(t.Context(), src, container.NewBudget(fuzzLimits, src.Size), func(container.Member) error { return nil })
			if errors.Is(err, container.ErrUnsupported) == (name == "a.7z") {
				t.Errorf("Walk = %v, want it to open only 7z", err)
			}
		})
	}
}

// pyInstallerArchive returns a table of contents with entries of the given types, and its cookie.
func pyInstallerArchive(types string) string {
	var b []byte
	for _, kind := range []byte(types) {
		entry := [32]byte{3: 32, 17: kind, 18: 'a'}
		b = append(b, entry[:]...)
	}
	cookie := [88]byte{'M', 'E', 'I', 12, 11, 10, 11, 14, 19: byte(len(b))}
	return string(b) + string(cookie[:])
}

func TestIsInstaller(t *testing.T) {
	path, _ := os.Executable()
	self, err := os.ReadFile(path) // has every marker among its constants
	if err != nil {
		t.Fatal(err)
	}
	at := func(offset int, magic string) string {
		return string(make([]byte, offset)) + magic + string(make([]byte, 100))
	}
	kernel := symfiletest.PE{}.Bytes()
	copy(kernel[0x38:], "RSC\x05")
	for _, tt := range []struct {
		name, content string
		want          bool
	}{
		{"symkeep", string(self), false},
		{"game", string(self) + string(zipOf(t, small)), false},
		{"unpacker", string(self) + string(zipOf(t, []member{{"a.so", "\x7fELF"}})), true},
		{"onedir", string(self) + pyInstallerArchive("msoz"), false},
		{"onefile", string(self) + pyInstallerArchive("msbz"), true},
		{"a.test.js.snap", "// Jest Snapshot v1\n", false},
		{"start.sh", "#!/bin/sh\nexec ./shop\n", false},
		{"install", "#!/usr/bin/env bash\nbase64 -d <<END | tar xz\nH4sIAAAA\nEND\n", true},
		{"._shop.dmg", "\x00\x05\x16\x07\x00\x02", false},
		{"Thumbs.db", "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1" + strings.Repeat("\x00", 2000), false},
		{"shop", "\x78\x01koly\x00\x00\x00\x04" + strings.Repeat("\x00", 504), true},
		{"cut.DMG", "\x78\x01", true},
		{"empty.snap", "", true},
		{"Image", at(0x38, "ARM\x64"), true},
		{"zImage", at(0x24, "\x18\x28\x6f\x01"), true},
		{"bzImage", at(0x202, "HdrS"), true},
		{"vmlinuz", string(kernel), true},
		{"app.exe", string(symfiletest.PE{}.Bytes()), false},
		{"rootfs", at(0, "\x19\x85\x20\x03"), true},
		{"fitImage", "\xd0\x0d\xfe\xed" + at(100, "\x00\x00\x00\x01images\x00"), true},
		{"board.dtb", "\xd0\x0d\xfe\xed" + at(100, "\x00\x00\x00\x01cpus\x00"), false},
		{"sysupgrade.bin", at(70001, "hsqs") + string(squashfsOf(t, tree[2:], "")), true},
		{"loader.bin", at(70001, "hsqs"), false},
	} {
		src := container.Source{ReaderAt: strings.NewReader(tt.content), Size: int64(len(tt.content)), Name: tt.name}
		if got, err := container.IsInstaller(t.Context(), src); got != tt.want || err != nil {
			t.Errorf("IsInstaller(%s) = %v, %v, want %v", tt.name, got, err, tt.want)
		}
	}
}

func FuzzSevenZip(f *testing.F) {
	f.Add(sevenZipOf(f, tree[4:], ""))
	f.Add(sevenZipOf(f, tree[2:], "-mhc=off -mf=BCJ2"))
	fuzz(f, "a.7z")
}

func FuzzSquashfs(f *testing.F) {
	f.Add(squashfsOf(f, tree[2:], "-noI -comp lzo"))
	fuzz(f, "a.snap")
}

func FuzzAsar(f *testing.F) {
	f.Add(asarOf(f, tree[4:]))
	fuzz(f, "a.asar")
}

func FuzzMSI(f *testing.F) {
	f.Add(msiOf(f, tree[4:], embedded))
	f.Add(msiOf(f, tree[4:], embedded+`<Binary Id="Setup" SourceFile="a.wxs"/>`))
	fuzz(f, "a.msi")
}

func FuzzPayload(f *testing.F) {
	f.Add([]byte("\x7fELF\x02\x01\x01\x00AI\x02\x00\x00\x00\x00\x00\x02\x00\x3e\x00\x01" + strings.Repeat("\x00", 100)))
	f.Add([]byte("MZ" + strings.Repeat("\x00", 58) + "\x40\x00\x00\x00PE\x00\x00\x64\x86\x01" + strings.Repeat("\x00", 100)))
	f.Add([]byte("\x7fELF\x02\x01\x01" + strings.Repeat("\x00", 100) + pyInstallerArchive("sz")))
	fuzz(f, "setup")
}
