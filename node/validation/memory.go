package validation

import (
	"symkeep/internal/catalog"
	"symkeep/internal/store/blobstore"
	"symkeep/internal/validate"
	"symkeep/node/child"
)

// knownBytes limits the disk space for stored results. It is enough for 65,536 files, because most entries need one block.
const knownBytes = 256 << 20

// addStoredResults adds the stored results for the files to a request.
func (v *Validator) addStoredResults(files []child.File) {
	for i := range files {
		if f := &files[i]; f.Size >= validate.MinRemembered {
			f.Known = v.known.Get(f.SHA256, f.Path)
		}
	}
}

// storeResults returns a function that stores the result of a child for one of the files.
func (v *Validator) storeResults(files []child.File) func(child.Result) {
	return func(l child.Result) {
		if l.No < 0 || l.No >= len(files) || len(l.Entry) > validate.MaxRemembered {
			return
		}
		f := files[l.No]
		if err := v.known.Put(f.SHA256, f.Path, l.Entry); err != nil {
			v.log.Debug("result not stored", "err", err)
		}
	}
}

// Erase removes the stored results for the blobs that retired selects. Results contain names and other texts from the files.
func (v *Validator) Erase(retired func(catalog.Digest) bool) { v.known.Erase(retired) }

// Cache returns the stored results, for the store that shares the disk with them.
func (v *Validator) Cache() blobstore.Evictable { return v.known }
