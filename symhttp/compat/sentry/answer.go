package sentry

import (
	"fmt"
	"slices"

	"symkeep/internal/api/upload"
	"symkeep/symhttp/compat"
)

// An answer has the state of each file of a list, by its checksum.
type answer map[upload.SHA1]fileState

type fileState struct {
	State   string        `json:"state"`
	Missing []upload.SHA1 `json:"missingChunks"`    // never null
	Detail  string        `json:"detail,omitempty"` // the client prints its lines
	Stored  *storedFile   `json:"dif,omitempty"`
}

// A storedFile is printed as "OK DebugID (Name; Note)".
type storedFile struct {
	DebugID string      `json:"debugId,omitempty"`
	Name    string      `json:"objectName"`
	Note    string      `json:"cpuName"`
	Sum     upload.SHA1 `json:"sha1"`
}

// missing returns the answer that asks for chunks. Complete files are "assembling" and not "ok", because the client would leave them
// out of its next list, which would then identify another package.
func (a *assembly) missing(chunks upload.Chunks) answer {
	out := answer{}
	for _, f := range a.files {
		st := fileState{State: "assembling", Missing: []upload.SHA1{}}
		for _, sum := range f.Chunks {
			if !chunks.Has(sum) {
				st.State, st.Missing = "not_found", append(st.Missing, sum)
			}
		}
		out[f.Sum] = st
	}
	return out
}

// again returns an answer that makes the client post its lists once more. Only a missing chunk does that, so it asks for one file.
func (a *assembly) again(chunks upload.Chunks) answer {
	out := a.missing(chunks)
	f := slices.MinFunc(a.files, func(f, g file) int { return len(f.Chunks) - len(g.Chunks) })
	out[f.Sum] = fileState{State: "not_found", Missing: f.Chunks}
	return out
}

// accepted returns the answer that names the package of each file, or says that the file was skipped.
func (a *assembly) accepted() answer {
	out := answer{}
	for _, f := range a.files {
		note := "package " + string(a.id)
		if a.skipped[f.Sum] {
			note = "skipped, because debuggers do not use this type of file"
		}
		out[f.Sum] = fileState{State: "ok", Missing: []upload.SHA1{}, Stored: &storedFile{f.DebugID, f.Name, note, f.Sum}}
	}
	return out
}

// verdict returns the final answer. All files share the verdict. The last one has its text, because the client sorts them by name.
func (a *assembly) verdict(v compat.Verdict) answer {
	out, id := a.accepted(), v.Package.ID
	for i, f := range a.files {
		st := out[f.Sum]
		if !v.Good() {
			st.State, st.Stored, st.Detail = "error", nil, fmt.Sprintf("not served, because package %s is %s", id, v.Package.State)
		}
		if i == len(a.files)-1 {
			st.Detail = verdictText(v)
		}
		out[f.Sum] = st
	}
	return out
}

func verdictText(v compat.Verdict) string {
	if v.Good() {
		return v.Text()
	}
	return fmt.Sprintf("%s\nUploading the same files again will not change the verdict. If the cause was a problem in the cluster, fix it and run `symkeep package retry %s`.", v.Text(), v.Package.ID)
}
