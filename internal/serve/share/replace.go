package share

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"

	"symkeep/internal/sys/durable"
)

// A replacement is the new content of a text file. It compares what is written to it with the file that is
// there, and writes a new file only from the first difference on. So a full pass over a tree that is right writes nothing.
//
// Nothing is synced: after a crash the node compares all files again.
type replacement struct {
	tree *tree
	name string
	old  *os.File // equal so far; nil once there is a difference
	same int64    // bytes that were equal
	buf  []byte
	tmp  string
	new  *os.File
}

// rewrite is replace for text that is written line by line.
func (t *tree) rewrite(name string, write func(w *bufio.Writer) error) error {
	return t.replace(name, func(out io.Writer) error {
		w := bufio.NewWriter(out)
		if err := write(w); err != nil {
			return err
		}
		return w.Flush()
	})
}

// replace makes what write writes the content of the file name. After an error the old file is still there.
func (t *tree) replace(name string, write func(w io.Writer) error) (err error) {
	r := &replacement{tree: t, name: name}
	if r.old, _, err = t.open(name); errors.Is(err, fs.ErrNotExist) {
		err = r.differ()
	}
	if err != nil {
		return err
	}
	changed, err := r.end(write(r))
	t.changed = t.changed || changed
	return err
}

func (r *replacement) Write(p []byte) (int, error) {
	if r.old != nil {
		r.buf = append(r.buf[:0], p...)
		if n, err := io.ReadFull(r.old, r.buf); err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
			return 0, err
		} else if bytes.Equal(r.buf[:n], p) {
			r.same += int64(n)
			return n, nil
		}
		if err := r.differ(); err != nil {
			return 0, err
		}
	}
	return r.new.Write(p)
}

// differ begins the new file with the bytes that are equal.
func (r *replacement) differ() (err error) {
	r.tmp = tmpPath()
	if r.new, err = r.tree.root.OpenFile(r.tmp, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644); err != nil || r.old == nil {
		return err
	}
	old := r.old
	r.old = nil
	_, err = io.Copy(r.new, io.NewSectionReader(old, 0, r.same))
	return errors.Join(err, old.Close())
}

func (r *replacement) end(err error) (changed bool, _ error) {
	if r.old != nil && err == nil {
		if st, statErr := r.old.Stat(); statErr != nil || st.Size() != r.same {
			err = errors.Join(statErr, r.differ()) // the old file is longer
		}
	}
	if r.old != nil {
		return false, errors.Join(err, r.old.Close())
	}
	if r.new != nil {
		err = errors.Join(err, r.new.Close())
	}
	if err == nil {
		err = durable.RenameIn(r.tree.root, r.tmp, r.name)
	}
	if err != nil {
		_ = r.tree.root.Remove(r.tmp)
	}
	return err == nil, err
}

// appendTo adds to the end of a file, with one write, so that readers see no part of a line.
func (t *tree) appendTo(name string, b []byte) error {
	if err := t.checkType(name, 0); err != nil {
		return err
	}
	t.changed = true
	f, err := t.root.OpenFile(name, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	return errors.Join(err, f.Close())
}
