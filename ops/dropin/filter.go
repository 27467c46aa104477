package dropin

import (
	"context"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/files/walk"
	"symkeep/internal/symfile"
	"symkeep/internal/symid"
	"symkeep/internal/validate"
	"symkeep/ops"
)

// The values of /z and /h.
const (
	public  = "pub" // PDBs with only the names of functions
	private = "pri" // all other PDBs
)

// damaged has the codes that show that a file under the name of a symbol file was one, or should be one.
var damaged = []string{"GEN-EMPTY", "GEN-ZEROS", "GEN-LFS", "GEN-HTML", "GEN-CRLF"}

// A candidate is a file that add pushes, or reports as damaged.
type candidate struct {
	agent.GivenFile
	id         validate.Identity
	visibility string // public or private for a PDB, if /z or /h asks for it
}

// symbolFiles returns the files that add does not ignore. It is less strict than push, because scripts pass *.* and
// rely on symstore.exe to ignore everything that it does not know.
func (r *run) symbolFiles(ctx context.Context, o options, found []agent.GivenFile) (files []candidate) {
	for _, f := range found {
		c := candidate{GivenFile: f}
		id, size, err := identify(f.Local)
		switch c.id = id; {
		case err != nil && (o.fromIndex != "" || walk.IsSymbolName(f.Path)):
			c.Explicit = true // so that the push reports it
		case err != nil:
			r.note("Skipping file %s - %v", f.Local, err)
			continue
		case validate.Opened(path.Base(f.Path), id) && r.askedFor[symid.Lower(path.Ext(f.Path))] && o.only == "": // /z cannot select inside it
		case !c.isSymbolFile(ctx, size):
			if validate.Opened(path.Base(f.Path), id) {
				r.note("Skipping file %s - archives are extracted only if /f includes their extension.", f.Local)
			} else if o.verbose {
				r.note("Skipping file %s - not a known file type.", f.Local)
			}
			continue
		case o.only != "" || o.prefer == public:
			c.visibility = c.findVisibility(ctx, size)
		}
		if o.only != "" && c.visibility != "" && c.visibility != o.only {
			r.note("Skipping file %s - /z %s.", f.Local, o.only)
			continue
		}
		files = append(files, c)
	}
	return files
}

// identify reads the headers of a file.
func identify(local string) (id validate.Identity, size int64, err error) {
	f, err := os.Open(local)
	if err != nil {
		return id, 0, err
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil {
		return id, 0, err
	}
	id, err = validate.Identify(f, fi.Size(), validate.ServedName(filepath.Base(local), catalog.Digest{}))
	return id, fi.Size(), err
}

// isSymbolFile reports whether c is a symbol file, which may be compressed or damaged. A file called .pdb has to be what
// push accepts. Other extensions, such as .sys and .dbg, have many other uses.
func (c candidate) isSymbolFile(ctx context.Context, size int64) bool {
	switch {
	case c.id.Class == validate.ClassSymbol, c.id.Format == symfile.Cabinet && strings.HasSuffix(c.Path, "_"):
		return true
	case validate.Ignored(c.subject(size), c.id), validate.EmptyProgram(c.subject(size)):
		return false
	}
	findings, err := validate.Findings(ctx, c.subject(size))
	return err != nil || slices.ContainsFunc(findings, func(f catalog.Finding) bool {
		return f.Severity == catalog.Error && (slices.Contains(damaged, f.Code) || c.hasExt(".pdb"))
	})
}

// findVisibility returns public or private for a PDB, and "" for other files and for a PDB that is too damaged to have a key.
func (c candidate) findVisibility(ctx context.Context, size int64) string {
	switch {
	case c.hasExt(".pd_"):
		return private // it is not unpacked yet, and /z pub must not publish it by mistake
	case c.id.Kind != catalog.KindPDB && c.id.Kind != catalog.KindPortablePDB, len(c.id.Keys) == 0:
		return ""
	}
	findings, _ := validate.Findings(ctx, c.subject(size)) // after an error the PDB counts as private
	if slices.ContainsFunc(findings, func(f catalog.Finding) bool { return f.Code == "PDB-STRIPPED" }) {
		return public
	}
	return private
}

func (c candidate) hasExt(ext string) bool { return path.Ext(symid.Fold(c.Path)) == ext }

func (c candidate) subject(size int64) validate.File {
	return validate.File{Path: c.Path, Size: size, Open: func() (validate.ReaderAtCloser, error) { return os.Open(c.Local) }}
}

// preferPublic implements /h pub. It removes each private PDB whose public PDB is among the files, or is served, because
// the cluster would serve the private PDB in its place.
func (r *run) preferPublic(ctx context.Context, files []candidate) (kept []candidate, err error) {
	publics := map[symid.IndexKey]bool{}
	for _, f := range files {
		if f.visibility == public {
			publics[f.id.Keys[0].Key.Index()] = true
		}
	}
	for _, f := range files {
		if f.visibility != "" && len(f.id.Keys) > 0 {
			key := f.id.Keys[0].Key
			served, err := r.servedVisibility(ctx, key)
			switch {
			case err != nil:
				return nil, err
			case f.visibility == private && (served == public || publics[key.Index()]):
				r.note("Skipping file %s - the public PDB has priority.", f.Local)
				continue
			case f.visibility == public && served == private:
				r.note("Debuggers will receive the private PDB instead of %s until its package is deleted: see `symkeep find %[1]s`", f.Local)
			}
		}
		kept = append(kept, f)
	}
	return kept, nil
}

// servedVisibility returns public or private for the PDB that the cluster serves for a key, and "" if there is none.
func (r *run) servedVisibility(ctx context.Context, key symid.Key) (string, error) {
	answer, err := ops.Send(ctx, &r.servers, (*api.Client).Find, api.FindQuery{Q: key.Query()})
	i := slices.IndexFunc(answer.Found, func(f api.FoundFile) bool { return f.Served })
	switch {
	case i < 0:
		return "", err
	case slices.Contains(answer.Found[i].Quality, catalog.QualityLines), slices.Contains(answer.Found[i].Quality, catalog.QualityTypes):
		return private, nil
	}
	return public, nil
}
