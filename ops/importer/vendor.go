package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/validate/runtimes"
	"symkeep/ops"
)

// Debuggers and SymProxy cache vendors' symbols in a store, without a transaction. Importing them makes their names private, so
// upstreams are no longer asked for newer builds. But a team's own files can lack a transaction too, so the importer only suggests
// which names to make public, and an operator decides.

// A nameUse says how a file without a transaction has used a name.
type nameUse struct {
	stem, debugStem string // of the file, and of the PDB that it refers to, if that is known
	keyed           bool   // the file was stored as name/id/name
	hasLines        bool
}

// nameUseOf returns the use of a Windows binary or PDB.
func nameUseOf(f catalog.File) (use nameUse, ok bool) {
	if f.Kind != catalog.KindPE && f.Kind != catalog.KindPDB && f.Kind != catalog.KindPortablePDB {
		return use, false
	}
	name := path.Base(f.Path)
	use = nameUse{stem: catalog.PublicStem(name), hasLines: slices.Contains(f.Quality, catalog.QualityLines)}
	use.keyed = strings.Contains("/"+symid.Lower(f.Path), "/"+symid.Lower(name)+"/")
	for _, finding := range f.Findings {
		if debugFile := finding.DebugFile(); debugFile != "" {
			use.debugStem = catalog.PublicStem(debugFile)
		}
	}
	return use, true
}

// cachedNames are the private names that may be a vendor's, because no transaction lists them.
type cachedNames struct {
	Names     []string `json:"names,omitempty"`      // their files have no source lines, like most symbols that vendors publish
	WithLines []string `json:"with_lines,omitempty"` // the others, which are probably the team's own
	Command   string   `json:"command,omitempty"`    // makes Names public
}

// findCachedNames examines all loose files of the share, including those that earlier runs have imported.
func (im *importer) findCachedNames(ctx context.Context) (found cachedNames, err error) {
	hasLines := im.unpublishedNames()
	if len(hasLines) == 0 {
		return found, nil
	}
	upstreams, _ := ops.Ask(ctx, &im.servers, (*api.Client).Upstreams) // only operators may see which names are public
	for _, stem := range slices.Sorted(maps.Keys(hasLines)) {
		switch {
		case upstreams.PublicNames.Contains(stem), runtimes.IsWindowsName(stem):
		case hasLines[stem]:
			found.WithLines = append(found.WithLines, stem)
		default:
			found.Names = append(found.Names, stem)
		}
	}
	if found.Names, err = im.withoutPushedNames(ctx, found.Names); err != nil {
		return cachedNames{}, err
	}
	if len(found.Names) == 0 && len(im.published) == 0 { // nothing suggests a cache in a store that has no transactions at all
		return cachedNames{}, nil
	}
	found.Command, err = publicCommand(found.Names)
	return found, err
}

// unpublishedNames returns the stems that are stored by key, but that no transaction lists. The values say whether any loose file with
// that name, or the PDB of such a file, has source lines.
func (im *importer) unpublishedNames() map[string]bool {
	var uses []nameUse
	for _, r := range im.loose.packages {
		if im.isOfShare(r) {
			uses = slices.AppendSeq(uses, maps.Keys(r.names))
		}
	}
	withLines := map[string]bool{}
	for _, use := range uses {
		withLines[use.stem] = withLines[use.stem] || use.hasLines
	}
	found := map[string]bool{}
	for _, use := range uses {
		if !use.keyed || containsStem(im.published, use.stem) || containsStem(im.published, use.debugStem) {
			continue
		}
		hasLines := containsStem(withLines, use.stem) || containsStem(withLines, use.debugStem)
		for _, stem := range []string{use.stem, use.debugStem} {
			found[stem] = found[stem] || hasLines
		}
	}
	delete(found, "")
	return found
}

// containsStem reports whether a set has a stem in either of its meanings, such as winspool.drv and winspool.
func containsStem(set map[string]bool, stem string) bool {
	return stem != "" && slices.ContainsFunc(catalog.Stems(stem), func(s string) bool { return set[s] })
}

// unusedID belongs to no build, so a search for it lists the newest builds of a name.
const unusedID = "000000000000000000000000000000011"

// withoutPushedNames removes the stems for which a build has recently pushed a PDB. Debuggers cache the team's own files too.
func (im *importer) withoutPushedNames(ctx context.Context, stems []string) (rest []string, err error) {
	isPushed := func(build api.NearMiss) bool {
		return build.Relation == api.OtherID && im.loose.packages[build.Package] == nil
	}
	for chunk := range slices.Chunk(stems, api.MaxFindQueries) {
		var queries []api.FindQuery
		for _, stem := range chunk {
			queries = append(queries, api.FindQuery{Q: unusedID, Name: stem + ".pdb"})
		}
		answers, err := ops.Send(ctx, &im.servers, (*api.Client).FindAll, queries)
		if err != nil {
			return nil, fmt.Errorf("cannot check which imported names may be a vendor's: %w", err)
		}
		for i, answer := range answers {
			if !slices.ContainsFunc(answer.Near, isPushed) {
				rest = append(rest, chunk[i])
			}
		}
	}
	return rest, nil
}

// maxNamesInCommand keeps a command short enough to review.
const maxNamesInCommand = 40

// plainWord matches what no shell interprets, and no program takes for a flag.
var plainWord = lazyre.New(`^\w[\w.+-]*$`)

// publicCommand returns the command that makes names public. It saves them in a temporary file if they don't fit into a command line.
func publicCommand(names []string) (string, error) {
	const command = "symkeep upstream public "
	needsQuotes := func(name string) bool { return !plainWord().MatchString(name) }
	switch {
	case len(names) == 0:
		return "", nil
	case len(names) <= maxNamesInCommand && !slices.ContainsFunc(names, needsQuotes):
		return command + strings.Join(names, " "), nil
	}
	list, err := os.CreateTemp("", "symkeep-vendor-names-*.txt")
	if err != nil {
		return "", fmt.Errorf("cannot save the names of vendors' files: %w", err)
	}
	_, err = fmt.Fprintln(list, strings.Join(names, "\n"))
	return command + `--from-file "` + list.Name() + `"`, errors.Join(err, list.Close())
}
