package sentry

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path"
	"slices"

	"symkeep/internal/api/upload"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
)

// maxList limits the body of a request to assemble, in bytes.
const maxList = 8 << 20

// A file is one entry of a list.
type file struct {
	Sum     upload.SHA1 `json:"-"`
	Name    string      `json:"name"`
	DebugID string      `json:"debug_id"`
	Chunks  chunkList   `json:"chunks"`
}

const maxFileChunks = upload.MaxChunkedBytes / upload.ChunkSize

type chunkList []upload.SHA1

// UnmarshalJSON counts the elements first, because millions of short ones would need far more memory than their text.
func (l *chunkList) UnmarshalJSON(array []byte) error {
	if n := bytes.Count(array, []byte(",")) + 1; n > maxFileChunks {
		return fmt.Errorf("it has %d chunks, expected 1 to %d", n, maxFileChunks)
	}
	return json.Unmarshal(array, (*[]upload.SHA1)(l))
}

// A list has the files of an upload, sorted by name and checksum. The client sends them in any order.
type list []file

// parseList reads the body of a request to assemble: an object with the checksums of the files as its keys. Errors wrap
// catalog.ErrInvalid.
func parseList(body []byte) (list, error) {
	dec := json.NewDecoder(bytes.NewReader(body))
	if t, err := dec.Token(); err != nil || t != json.Delim('{') || !json.Valid(body) {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "the request body is not a JSON object")
	}
	var files list
	for chunks := 0; dec.More(); { // one file at a time, so that the limit applies before millions are in memory
		f, err := decodeFile(dec)
		if err != nil {
			return nil, errmsg.Errorf(catalog.ErrInvalid, "file %d in the request: %v", len(files)+1, err)
		}
		if chunks += len(f.Chunks); chunks > upload.MaxChunks {
			return nil, errmsg.New(catalog.ErrInvalid, remedy.Say("upload fewer files at once"), "more than %d chunks", upload.MaxChunks)
		}
		files = append(files, f)
	}
	if len(files) == 0 {
		return nil, upload.ErrNoFiles
	}
	slices.SortFunc(files, func(a, b file) int { return cmp.Or(cmp.Compare(a.Name, b.Name), bytes.Compare(a.Sum[:], b.Sum[:])) })
	return files, nil
}

func decodeFile(dec *json.Decoder) (f file, err error) {
	key, err := dec.Token()
	if err := cmp.Or(err, dec.Decode(&f), f.Sum.UnmarshalText(fmt.Append(nil, key))); err != nil {
		return f, err
	}
	f.Name = symid.BaseName(f.Name)
	if len(f.Chunks) == 0 {
		return f, fmt.Errorf("%.80q has 0 chunks, expected 1 to %d", f.Name, maxFileChunks)
	}
	return f, symid.CheckName(f.Name)
}

// key returns the key of the package that has the files as a version of a product. All products share one set of keys, so two
// of them could not open packages with equal keys at the same time.
func (l list) key(product, version string) string {
	h := sha256.New()
	fmt.Fprintf(h, "sentry %q %q", product, version)
	for _, f := range l {
		fmt.Fprintf(h, "%s %q", f.Sum, f.Name)
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}

// mayBeUseless reports whether all files have the names of mappings or source bundles.
func (l list) mayBeUseless() bool {
	extensions := []string{".txt", ".json", ".map", ".zip", ".plist", ".bcsymbolmap", ".il2cpp"}
	return !slices.ContainsFunc(l, func(f file) bool { return !slices.Contains(extensions, path.Ext(f.Name)) })
}

func (f file) hasArrived(chunks upload.Chunks) bool {
	return !slices.ContainsFunc(f.Chunks, func(sum upload.SHA1) bool { return !chunks.Has(sum) })
}

// arrived returns the files whose chunks have all arrived.
func (l list) arrived(chunks upload.Chunks) list {
	return slices.DeleteFunc(slices.Clone(l), func(f file) bool { return !f.hasArrived(chunks) })
}

// chunks returns the chunks of all files.
func (l list) chunks() (sums []upload.SHA1) {
	for _, f := range l {
		sums = append(sums, f.Chunks...)
	}
	return sums
}
