package container

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"path"
	"slices"
	"strings"

	"symkeep/internal/symfile"
)

// IsInstaller reports whether src may contain binaries although Walk does not treat it as an archive. That covers installers, disk images
// and executables that embed other binaries. Errors come from the reader or from ctx.
func IsInstaller(ctx context.Context, src Source) (bool, error) {
	w := &walk{ctx: ctx, in: &input{r: src.ReaderAt}, size: src.Size, name: src.Name}
	format, err := symfile.Sniff(w.in, src.Size)
	if err != nil || Opens(format) {
		return false, err
	}
	w.format = format
	found := w.installer() != nil
	return found, cmp.Or(w.in.err, ctx.Err())
}

// WalkShipped is like Walk, but also opens MSI, squashfs, AppImage and asar files. For any other file that IsInstaller recognizes, the
// error wraps ErrUnsupported and describes the file.
func WalkShipped(ctx context.Context, src Source, b *Budget, visit func(Member) error) error {
	return (&walk{ctx: ctx, budget: b, visit: visit, shipped: true, openSibling: src.OpenSibling}).run(src)
}

// A signature is a sequence of bytes that reveals a kind of file.
type signature struct {
	at          int64 // from the end if negative
	magic, kind string
}

// unopened lists the signatures of the container formats that this package cannot read. Source: the magic database of file(1).
var unopened = []signature{
	{-512, "koly\x00\x00\x00\x04", "a macOS disk image"}, {0, "encrcdsa", "an encrypted macOS disk image"},
	{1024, "H+\x00\x04", "an HFS+ image"}, {1024, "HX\x00\x05", "an HFS+ image"}, {32, "NXSB", "an APFS image"},
	{0, "xar!\x00", "a macOS installer package"}, {0, "pbzx\x00", "a macOS archive"},
	{32769, "CD001\x01", "an ISO image"}, {32769, "BEA01\x01", "a UDF image"}, {0, "MSWIM\x00", "a Windows image"},
	{1080, "\x53\xef\x01\x00", "an ext4 image"}, {1080, "\x53\xef\x00\x00\x01\x00", "an ext4 image"},
	{1024, "\xe2\xe1\xf5\xe0", "an EROFS image"}, {1024, "\x10\x20\xf5\xf2", "an F2FS image"}, {65600, "_BHRfS_M", "a Btrfs image"},
	{0, "XFSB\x00", "an XFS image"}, {0, "\x45\x3d\xcd\x28", "a cramfs image"}, {0, "UBI#\x01", "a UBI image"},
	{0, "\x31\x18\x10\x06", "a UBIFS image"}, {0, "\x85\x19\x03\x20", "a JFFS2 image"}, {0, "\x85\x19\x01\xe0", "a JFFS2 image"},
	{0, "\x19\x85\x20\x03", "a JFFS2 image"}, {0, "\x19\x85\xe0\x01", "a JFFS2 image"}, {0, "\x28\xcd\x3d\x45", "a cramfs image"},
	{0, "-rom1fs-\x00", "a romfs image"}, {0, "VNDRBOOT", "an Android image"},
	{0, "sqsh\x00", "an old squashfs image"}, {0, "DWARFS\x02", "a DwarFS image"}, {0, "LUKS\xba\xbe", "an encrypted disk image"},
	{0, "\x27\x05\x19\x56", "a U-Boot image"}, {0, "\x3a\xff\x26\xed", "an Android image"}, {0, "ANDROID!", "an Android image"},
	{0, "QFI\xfb", "a virtual disk"}, {0, "KDMV", "a virtual disk"}, {0, "vhdxfile", "a virtual disk"},
	{-512, "conectix", "a virtual disk"}, {64, "\x7f\x10\xda\xbe", "a virtual disk"},
	{0, "070701", "a cpio archive"}, {0, "070702", "a cpio archive"}, {0, "070707", "a cpio archive"},
	{0, "Rar!\x1a\x07", "a RAR archive"}, {0, "flatpak\x00", "a Flatpak bundle"},
	{0, "ISc(", "an InstallShield archive"}, {0, "idska32\x1a", "an Inno Setup archive"},
	{0, "\x04\x22\x4d\x18", "compressed with lz4"}, {0, "\x02\x21\x4c\x18", "compressed with lz4"}, {0, "LZIP\x01", "compressed with lzip"},
	{0, "\x89LZO\x00", "compressed with lzop"}, {0, "\x1f\x9d\x90", "compressed with Unix compress (.Z)"},
}

// File extensions identify containers that are truncated, encrypted or have no signature. The ambiguous ones are also used for text files,
// such as Jest snapshots.
var (
	installerExts = []string{
		".msi", ".msm", ".msp", ".dmg", ".appimage", ".flatpak", ".iso", ".rar", ".7z", ".lz4", ".lz", ".lzma", ".squashfs", ".asar",
		".cpio", ".ext4", ".wim", ".emsix", ".eappx",
	}
	ambiguousExts = []string{".pkg", ".snap", ".run", ".img"}
)

// installer returns a function that visits the members of an installer, or rejects it as unsupported. It returns nil if the file is not an
// installer.
func (w *walk) installer() func(*walk) error {
	head, ext := w.peek(0, symfile.SniffLen), strings.ToLower(path.Ext(w.name))
	var kind string
	switch {
	case bytes.HasPrefix(head, []byte("\x00\x05\x16\x07")): // the attributes that macOS stores as ._NAME
		return nil
	case bytes.HasPrefix(head, []byte(squashMagic)) && !symfile.IsText(head):
		return func(w *walk) error { return w.squashfs(0) }
	case isAsar(head):
		return (*walk).asar
	case bytes.HasPrefix(head, []byte(compoundMagic)) && (ext == ".msi" || ext == ".msm" || w.hasInstallerClass(head)):
		return (*walk).msi
	case isProgram(w.format):
		p := w.programParts()
		if w.has(p.end, squashMagic) {
			return func(w *walk) error { return w.squashfs(p.end) }
		}
		if open := w.dotnetBundle(); open != nil {
			return open
		}
		kind = cmp.Or(w.bootImageKind(), w.payloadKind(p))
	default:
		kind = w.dataKind(head)
	}
	plainText := w.format == symfile.Unknown && symfile.IsText(head) && !isShellScript(head)
	hasInstallerName := slices.Contains(installerExts, ext) || (slices.Contains(ambiguousExts, ext) && !plainText)
	if kind == "" && hasInstallerName {
		kind = "named like an installer or disk image (" + ext + "), but its format is not recognized"
	}
	if kind == "" {
		return nil
	}
	return func(*walk) error { return unsupported("symkeep cannot open it, because it is %s", kind) }
}

// dataKind describes an unsupported container that is not a binary, such as "an ISO image". It returns "" for other files.
func (w *walk) dataKind(head []byte) string {
	if (isShellScript(head) || path.Ext(w.name) == ".sh") && w.hasScriptPayload() {
		return "a script with an embedded archive"
	}
	if symfile.IsText(head) {
		return ""
	}
	for _, s := range unopened {
		if w.has(s.at, s.magic) {
			return s.kind
		}
	}
	if kind := w.bootImageKind(); kind != "" {
		return kind
	}
	switch {
	case w.size%512 == 0 && w.size > 64<<10 && w.has(510, "\x55\xaa"):
		return "a disk image"
	case w.size%512 == 0 && w.has(0, "\xc7\x71"):
		return "a cpio archive"
	case w.endsWithZippedPrograms():
		return "a file with an appended zip archive"
	}
	return ""
}

// hasInstallerClass reports whether a compound file's root has the class ID of an MSI. Old Word documents are compound files too.
func (w *walk) hasInstallerClass(head []byte) bool {
	const sectorShift, firstDirectory, class = 30, 48, 80
	if len(head) < firstDirectory+4 || head[sectorShift] > 12 {
		return false
	}
	root := (int64(binary.LittleEndian.Uint32(head[firstDirectory:])) + 1) << head[sectorShift]
	return w.has(root+class, msiClass)
}

// peek returns up to n bytes at off. w.in records an error.
func (w *walk) peek(off, n int64) []byte {
	if off < 0 || off >= w.size {
		return nil
	}
	b := make([]byte, min(n, w.size-off))
	read, _ := w.in.ReadAt(b, off)
	return b[:read]
}

// has reports whether magic is at an offset, which counts from the end if it is negative.
func (w *walk) has(at int64, magic string) bool {
	if at < 0 {
		at += w.size
	}
	return string(w.peek(at, int64(len(magic)))) == magic
}

// search returns the offset of magic in the n bytes from off, or -1.
func (w *walk) search(off, n int64, magic string) int64 {
	const step = 256 << 10
	r := io.NewSectionReader(w.in, off, n)
	buf := make([]byte, min(step, n, w.size)+int64(len(magic)))
	for at := int64(0); at < min(n, w.size-off); at += step {
		read, _ := r.ReadAt(buf, at)
		if i := bytes.Index(buf[:read], []byte(magic)); i >= 0 {
			return off + at + int64(i)
		}
	}
	return -1
}
