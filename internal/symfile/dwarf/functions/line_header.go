package functions

import (
	"bytes"
	"crypto/md5"

	"symkeep/internal/symfile/debuginfo"
)

// maxFiles limits the files, and the folders, of one line table.
const maxFiles = 1 << 20

// A lineHeader is the header of a line table. DWARF 5, section 6.2.4.
type lineHeader struct {
	instructionSize uint64
	lineBase        int8
	lineRange       uint8
	opcodeBase      uint8
	operands        [256]uint8 // of each standard opcode

	// Both are numbered as in DWARF 5. Folder 0 is the folder of the compilation, and older tables have no file 0.
	folders, files []source
}

// A source is a file or a folder.
type source struct {
	name   value
	in     sectionID // the section that name was read from
	folder uint64
	sumAt  uint64 // the offset of the MD5 in the line section, or 0
	joined bool
	path   debuginfo.Text // valid if joined
}

// readHeader reads the header after its length, and leaves c at the program.
func (t *lineTable) readHeader(c *cursor, sh shape) {
	if sh.version = uint16(c.fixed(2)); sh.version >= 5 {
		c.skip(2) // sizes of addresses and of segment selectors
	}
	size := c.fixed(sh.offSize)
	start := c.offset()
	t.instructionSize = uint64(c.u8())
	if sh.version >= 4 {
		c.skip(1) // operations in an instruction, which are more than one only on VLIW machines
	}
	c.skip(1) // default_is_stmt
	t.lineBase, t.lineRange, t.opcodeBase = int8(c.u8()), c.u8(), c.u8()
	for op := 1; op < int(t.opcodeBase); op++ {
		t.operands[op] = c.u8()
	}
	switch sh.version {
	case 2, 3, 4:
		t.readOldSources(c)
	case 5:
		t.folders = readSources(c, sh, t.folders)
		t.files = readSources(c, sh, t.files)
	default:
		c.fail()
	}
	used := c.offset() - start
	if t.r.store.spend(used) && c.ok() && used <= size && t.lineRange > 0 && t.opcodeBase > 0 {
		c.skip(size - used)
	} else {
		t.files = t.files[:0]
		c.fail()
	}
}

// readSources appends the folders or the files of DWARF 5.
func readSources(c *cursor, sh shape, sources []source) []source {
	const pathContent, folderContent, md5Content = 1, 2, 5
	type column struct {
		content uint64
		form    form
	}
	columns := make([]column, c.u8())
	for i := range columns {
		columns[i] = column{c.uleb(), sh.form(c.uleb())}
	}
	count := c.uleb()
	if count > min(maxFiles, c.end-c.offset()) || !c.s.store.spend(count*uint64(len(columns))) {
		c.fail()
	}
	for ; count > 0 && c.ok(); count-- {
		s := source{in: lineSection}
		for _, col := range columns {
			at := c.offset()
			switch v := c.value(col.form, sh); col.content {
			case pathContent:
				s.name = v
			case folderContent:
				s.folder = v.n
			case md5Content:
				if col.form.size == md5.Size {
					s.sumAt = at
				}
			}
		}
		sources = append(sources, s)
	}
	return sources
}

// readOldSources reads the folders and files of DWARF 2 to 4. Each list ends with an empty name.
func (t *lineTable) readOldSources(c *cursor) {
	next := func() (source, bool) {
		start := c.offset()
		c.skipText()
		return source{name: value{inlineText, start}, in: lineSection}, c.ok() && c.offset() > start+1
	}
	t.folders = append(t.folders, source{name: t.unit.folder, in: infoSection})
	for s, ok := next(); ok && len(t.folders) < maxFiles; s, ok = next() {
		t.folders = append(t.folders, s)
	}
	t.files = append(t.files, source{})
	for s, ok := next(); ok && len(t.files) < maxFiles; s, ok = next() {
		s.folder = c.uleb()
		c.uleb() // time
		c.uleb() // size
		t.files = append(t.files, s)
	}
}

// path returns the path of the file with the given number, or 0.
func (t *lineTable) path(number uint64) debuginfo.Text {
	if number >= uint64(len(t.files)) {
		return 0
	}
	f := &t.files[number]
	if !f.joined {
		f.joined = true
		if path := t.join(f); len(path) > 0 {
			f.path = t.r.sink.Path(path)
		}
	}
	return f.path
}

// join joins the folder of the compilation, the folder of f and its name. The next use of reader.text overwrites the result.
//
// The catalog stores source files under these paths, and nodes compare them with the paths that older programs push. So the rule must
// not change.
func (t *lineTable) join(f *source) []byte {
	u, path := t.unit, t.r.text[:0]
	// DWARF 5 repeats the folder of the compilation as folder 0. If that copy is relative, the folder in the unit replaces it.
	if len(t.folders) > 0 {
		path = u.appendPart(path, t.folders[0])
	}
	if !isAbsolute(path) {
		if folder := u.appendText(path[len(path):], u.folder, infoSection); len(folder) > 0 {
			path = append(path[:0], folder...)
		}
	}
	if f.folder > 0 && f.folder < uint64(len(t.folders)) {
		path = u.appendPart(path, t.folders[f.folder])
	}
	t.r.text = u.appendFile(path, *f)
	return t.r.text[:min(len(t.r.text), debuginfo.MaxText)]
}

// sum returns the MD5 of f, or "".
func (t *lineTable) sum(f *source) string {
	var sum [md5.Size]byte
	c := t.unit.file.section(lineSection).cursor(f.sumAt, f.sumAt+md5.Size)
	for i := 0; i < len(sum) && f.sumAt > 0; i++ {
		sum[i] = c.u8()
	}
	if sum == [md5.Size]byte{} { // assemblers write zeros if only some files have a sum
		return ""
	}
	return string(sum[:])
}

// appendFile is appendPart for the last part. The result is empty if s has no name.
func (u *unit) appendFile(path []byte, s source) []byte {
	if len(u.appendText(path[len(path):], s.name, s.in)) == 0 {
		return path[:0]
	}
	return u.appendPart(path, s)
}

// appendPart appends the name of s to a path, with the separator that the path uses. An absolute name replaces the path.
func (u *unit) appendPart(path []byte, s source) []byte {
	before, separator := len(path), byte('/')
	if isAbsolute(path) && bytes.IndexByte(path, '/') < 0 && bytes.IndexByte(path, '\\') >= 0 {
		separator = '\\'
	}
	if before > 0 && path[before-1] != separator {
		path = append(path, separator)
	}
	start := len(path)
	path = u.appendText(path, s.name, s.in)
	switch part := path[start:]; {
	case len(part) == 0:
		return path[:before]
	case isAbsolute(part):
		return append(path[:0], part...)
	}
	return path
}

// isAbsolute reports whether a path starts at a root of POSIX or of Windows.
func isAbsolute(path []byte) bool {
	if len(path) >= 2 && path[1] == ':' && (len(path) == 2 || isSeparator(path[2])) {
		return true
	}
	return len(path) > 0 && isSeparator(path[0])
}

func isSeparator(c byte) bool { return c == '/' || c == '\\' }
