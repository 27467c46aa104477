package portablepdb

import "strings"

// maxDocumentName bounds the name of a document, as far as it is told.
const maxDocumentName = 4 << 10

// Documents calls visit for every source file that the PDB names, with the checksum of its text:
// SHA-1 or SHA-256, which the length tells; empty if there is none. Names are those of the machine
// that compiled them. The error wraps ErrTables, or is visit's or one of the reader.
// Source: PortablePdb-Metadata.md, "Document Table: 0x30".
func (f *File) Documents(visit func(name, sum string) error) error {
	t := &tables{f: f}
	t.s, _ = f.tables()
	if judged, err := t.readHeader(); err != nil || !judged {
		return err
	}
	t.openHeaps()
	for no := range t.rows[tableDocument] {
		row, err := t.rowOf(tableDocument, no+1)
		if err != nil {
			return err
		}
		name, err := t.documentName(row[0])
		if err != nil {
			return err
		}
		off, n, err := t.text.blob(row[2])
		if err != nil {
			return err
		}
		var sum []byte
		if n == 20 || n == 32 {
			if sum, err = t.text.bytes(off, n); err != nil {
				return err
			}
		}
		if name == "" {
			continue
		}
		if err := visit(name, string(sum)); err != nil {
			return err
		}
	}
	return nil
}

// documentName joins the parts of a name; empty if it is too long, or its blob was read too often.
func (t *tables) documentName(index uint32) (string, error) {
	off, n, err := t.names.blob(index)
	if err != nil || n == 0 || n > maxDocumentName || !t.decodes(n) {
		return "", err
	}
	b, err := t.names.bytes(off, n)
	if err != nil {
		return "", err
	}
	separator := strings.TrimRight(string(b[:1]), "\x00")
	var name strings.Builder
	for rest := b[1:]; len(rest) > 0 && name.Len() <= maxDocumentName; {
		part, k := compressed(rest)
		if k == 0 {
			return "", nil // Facts reports it
		}
		if len(rest) < len(b)-1 {
			name.WriteString(separator)
		}
		off, n, err := t.text.blob(part)
		if err != nil {
			return "", err
		}
		text, err := t.text.bytes(off, min(n, maxDocumentName))
		if err != nil {
			return "", err
		}
		name.Write(text)
		rest = rest[k:]
	}
	return name.String(), nil
}
