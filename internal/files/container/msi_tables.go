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

// A database reads the tables of an MSI. A table is a stream that has one column after the other, and its texts are indexes into one
// pool. Microsoft does not document this; Wine and msitools implement it.
type database struct {
	w        *walk
	streams  map[string]*mscfb.File // the names of tables begin with "!"
	texts    []string
	textSize int // bytes of an index into texts
}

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
			return nil, w.cutShort(uint64(f.Size))
		}
		if len(f.Path) == 0 { // folders have transforms, such as translations
			db.streams[streamName(f.Name)] = f
		}
	}
	return db, db.readTexts()
}

// streamName decodes a name, in which one character may stand for two.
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

func (db *database) readTexts() error {
	const longIndexes = 1 << 31
	pool, poolErr := db.read("_StringPool")
	data, dataErr := db.read("_StringData")
	if err := cmp.Or(poolErr, dataErr); err != nil {
		return err
	}
	if len(pool) < 4 {
		return errors.New("the _StringPool table is missing")
	}
	head := binary.LittleEndian.Uint32(pool)
	if db.textSize = 2; head&longIndexes != 0 {
		db.textSize = 3
	}
	// A text of 64 KiB or more has two entries. Writers disagree on which of them has the upper half of its length.
	for _, upperHalf := range []int{2, 6} {
		if db.texts = splitTexts(pool[4:], string(data), upperHalf); db.texts != nil {
			decodeTexts(db.texts, head&^longIndexes)
			return nil
		}
	}
	return errors.New("the string pool does not match the string data")
}

// splitTexts returns nil if the lengths in pool do not fit data. An entry has a length and a count of uses, with 16 bits each.
func splitTexts(pool []byte, data string, upperHalf int) []string {
	le := binary.LittleEndian
	texts := make([]string, 1, 1+len(pool)/4)
	for ; len(pool) >= 4; pool = pool[4:] {
		size := int64(le.Uint16(pool))
		if size == 0 && le.Uint16(pool[2:]) != 0 && len(pool) >= 8 {
			size, pool = int64(le.Uint16(pool[upperHalf:]))<<16|int64(le.Uint16(pool[4:])), pool[4:]
		}
		if size > int64(len(data)) {
			return nil
		}
		texts, data = append(texts, data[:size]), data[size:]
	}
	if data != "" {
		return nil
	}
	return texts
}

// decodeTexts converts texts from a code page of Windows. It leaves UTF-8 and unknown pages to UTF8Name.
func decodeTexts(texts []string, page uint32) {
	asian := map[uint32]string{932: "shift_jis", 936: "gbk", 949: "euc-kr", 950: "big5"}
	encoding, err := htmlindex.Get(cmp.Or(asian[page], fmt.Sprint("windows-", page)))
	if err != nil {
		return
	}
	decoder := encoding.NewDecoder()
	for i, text := range texts {
		texts[i], _ = decoder.String(text) // it replaces wrong bytes
	}
}

// cells returns the columns of a table, whose cells have the given sizes.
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
			b = b[copy(cell[:size], b):]
			columns[i] = append(columns[i], binary.LittleEndian.Uint32(cell[:]))
		}
	}
	return columns, nil
}

// columns returns the names and cell sizes of a table that has only texts and numbers.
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
		names[no], sizes[no], count = db.text(all[2][i]), 2, max(count, no+1)
		if kind&isText != 0 {
			sizes[no] = db.textSize
		} else if kind&width == 4 {
			sizes[no] = 4
		}
	}
	return names[:count], sizes[:count], nil
}

func (db *database) text(index uint32) string {
	if int64(index) >= int64(len(db.texts)) {
		return ""
	}
	return db.texts[index]
}

// rows returns the texts in the wanted columns of a table.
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

// rowsByKey is rows, by the first wanted column.
func (db *database) rowsByKey(table string, wanted ...string) (map[string][]string, error) {
	rows, err := db.rows(table, wanted...)
	byKey := map[string][]string{}
	for _, row := range rows {
		byKey[row[0]] = row
	}
	return byKey, err
}
