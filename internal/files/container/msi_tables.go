package container

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/richardlehane/mscfb"
	"golang.org/x/text/encoding/htmlindex"
)

// A database reads the tables of an MSI. Each table is a stream that is stored column by column, and its strings are indexes into a shared
// pool. Microsoft does not document this format, but Wine and msitools implement it.
type database struct {
	w        *walk
	streams  map[string]*mscfb.File // the names of tables begin with "!"
	texts    []string
	textSize int // bytes of an index into texts
}

// openDatabase opens the file as an MSI, lists its streams and loads its string pool.
func (w *walk) openDatabase() (*database, error) {
	in := &bounded{in: w.in, left: zipDirectory}
	file, err := guard(func() (*mscfb.Reader, error) { return mscfb.New(in) })
	if in.left == 0 {
		return nil, &LimitError{"bytes in the MSI directory", zipDirectory, zipDirectory + 1}
	}
	if err != nil {
		return nil, err
	}
	in.left = -1
	db := &database{w: w, streams: map[string]*mscfb.File{}}
	for _, f := range file.File {
		if f.Size > w.size {
			return nil, w.truncatedError(uint64(f.Size))
		}
		if len(f.Path) == 0 { // substorages contain transforms, such as translations
			db.streams[streamName(f.Name)] = f
		}
	}
	return db, db.loadStrings()
}

// streamName decodes an MSI stream name, in which one character may encode two.
func streamName(packed string) string {
	const letters = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz._!"
	const pairs, singles, table = 0x3800, 0x4800, 0x4840
	var b strings.Builder
	for _, r := range packed {
		switch {
		case r >= pairs && r < singles:
			b.WriteByte(letters[(r-pairs)&63])
			b.WriteByte(letters[(r-pairs)>>6])
		case r >= singles && r <= table:
			b.WriteByte(letters[r-singles])
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// read returns the bytes of a table. An empty table may have no stream.
func (db *database) read(table string) ([]byte, error) {
	f := db.streams["!"+table]
	if f == nil {
		return nil, nil
	}
	if f.Size > zipDirectory {
		return nil, &LimitError{"bytes in the MSI table " + table, zipDirectory, f.Size}
	}
	b := make([]byte, f.Size)
	_, err := io.ReadFull(io.NewSectionReader(stream{db.w, f}, 0, f.Size), b)
	return b, err
}

// loadStrings loads the string pool into db.texts, and sets db.textSize.
func (db *database) loadStrings() error {
	const longIndexes = 1 << 31
	pool, err := db.read("_StringPool")
	if err != nil {
		return err
	}
	data, err := db.read("_StringData")
	if err != nil {
		return err
	}
	if len(pool) < 4 {
		return errors.New("the _StringPool table is missing")
	}
	head := binary.LittleEndian.Uint32(pool)
	db.textSize = 2
	if head&longIndexes != 0 {
		db.textSize = 3
	}
	// A string of 64 KiB or more has two entries. Writers disagree on which of them has the upper half of its length.
	for _, upperHalf := range []int{2, 6} {
		db.texts = splitStrings(pool[4:], string(data), upperHalf)
		if db.texts != nil {
			decodeStrings(db.texts, head&^longIndexes)
			return nil
		}
	}
	return errors.New("the string pool does not match the string data")
}

// splitStrings splits data into strings according to pool, whose entries hold a 16-bit length and a 16-bit reference count. upperHalf is the
// offset of a long string's upper length bits. It returns nil if the lengths do not add up to the size of data.
func splitStrings(pool []byte, data string, upperHalf int) []string {
	le := binary.LittleEndian
	texts := make([]string, 1, 1+len(pool)/4)
	for ; len(pool) >= 4; pool = pool[4:] {
		size := int64(le.Uint16(pool))
		if size == 0 && le.Uint16(pool[2:]) != 0 && len(pool) >= 8 {
			size = int64(le.Uint16(pool[upperHalf:]))<<16 | int64(le.Uint16(pool[4:]))
			pool = pool[4:]
		}
		if size > int64(len(data)) {
			return nil
		}
		texts = append(texts, data[:size])
		data = data[size:]
	}
	if data != "" {
		return nil
	}
	return texts
}

// decodeStrings converts strings from a Windows code page to UTF-8 in place. It leaves UTF-8 and unknown code pages to UTF8Name.
func decodeStrings(texts []string, page uint32) {
	asian := map[uint32]string{932: "shift_jis", 936: "gbk", 949: "euc-kr", 950: "big5"}
	encoding, err := htmlindex.Get(cmp.Or(asian[page], fmt.Sprint("windows-", page)))
	if err != nil {
		return
	}
	decoder := encoding.NewDecoder()
	for i, text := range texts {
		texts[i], _ = decoder.String(text) // it replaces invalid bytes
	}
}

// cells returns the raw values of a table, indexed by column and then by row. sizes gives the width of each column in bytes.
func (db *database) cells(table string, sizes []int) ([][]uint32, error) {
	b, err := db.read(table)
	if err != nil || len(b) == 0 {
		return make([][]uint32, len(sizes)), err
	}
	rowSize := 0
	for _, size := range sizes {
		rowSize += size
	}
	if rowSize == 0 || len(b)%rowSize != 0 {
		return nil, fmt.Errorf("table %s: its size of %d bytes is not a multiple of the row size %d", table, len(b), rowSize)
	}
	columns, rows := make([][]uint32, len(sizes)), len(b)/rowSize
	if limit := DefaultLimits().Members; rows > limit {
		return nil, &LimitError{"rows in the MSI table " + table, int64(limit), int64(rows)}
	}
	for i, size := range sizes {
		for range rows {
			var cell [4]byte
			copy(cell[:size], b)
			b = b[size:]
			columns[i] = append(columns[i], binary.LittleEndian.Uint32(cell[:]))
		}
	}
	return columns, nil
}

// columns returns the names and widths of a table's columns. It supports only string and integer columns.
func (db *database) columns(table string) (names []string, sizes []int, err error) {
	const isText, width, maxColumns = 0x0800, 0xff, 32
	all, err := db.cells("_Columns", []int{db.textSize, 2, db.textSize, 2})
	if err != nil {
		return nil, nil, err
	}
	names, sizes = make([]string, maxColumns), make([]int, maxColumns)
	count := 0
	for i, owner := range all[0] {
		no, kind := int(all[1][i]&0x7fff)-1, all[3][i]
		if db.text(owner) != table || no < 0 || no >= maxColumns {
			continue
		}
		count = max(count, no+1)
		names[no] = db.text(all[2][i])
		switch {
		case kind&isText != 0:
			sizes[no] = db.textSize
		case kind&width == 4:
			sizes[no] = 4
		default:
			sizes[no] = 2
		}
	}
	return names[:count], sizes[:count], nil
}

// text returns a string from the pool, or "" if the index is out of range.
func (db *database) text(index uint32) string {
	if int64(index) >= int64(len(db.texts)) {
		return ""
	}
	return db.texts[index]
}

// rows returns the values of the given string columns for every row of a table.
func (db *database) rows(table string, wanted ...string) ([][]string, error) {
	names, sizes, err := db.columns(table)
	if err != nil {
		return nil, err
	}
	columns, err := db.cells(table, sizes)
	if err != nil || len(columns) == 0 {
		return nil, err
	}
	rows := make([][]string, len(columns[0]))
	for _, name := range wanted {
		no := slices.Index(names, name)
		if no < 0 {
			return nil, fmt.Errorf("table %s: column %s is missing", table, name)
		}
		for i, cell := range columns[no] {
			rows[i] = append(rows[i], db.text(cell))
		}
	}
	return rows, nil
}

// rowsByKey is like rows, but indexes the rows by the first of the given columns.
func (db *database) rowsByKey(table string, wanted ...string) (map[string][]string, error) {
	rows, err := db.rows(table, wanted...)
	byKey := map[string][]string{}
	for _, row := range rows {
		byKey[row[0]] = row
	}
	return byKey, err
}
