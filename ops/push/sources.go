package push

import (
	"strconv"

	"github.com/spf13/pflag"

	"symkeep/agent"
	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

const sourcesHelp = "Use --sources to upload the source files referenced by the debug info, so that debuginfod clients\n" +
	"can show source code without a checkout. Sources are read from this machine, except for binaries\n" +
	"in archives such as deb and rpm, whose sources come from the pushed archives. Debug info can\n" +
	"refer to any file on this machine, so use --sources only with builds that you trust. If none of\n" +
	"your source files is found, the symbols are still pushed, but the exit status is 1.\n\n" +
	"If the sources are not at the paths recorded in the debug info, use --source-root FROM=TO to read\n" +
	"paths under FROM from TO instead. For example, you need this after building with\n" +
	"-ffile-prefix-map=TO=FROM. Relative paths and those of Go's -trimpath are usually found without it.\n" +
	"To map all relative paths, use a dot as FROM."

const sourceIndexHelp = "WinDbg and Visual Studio need --source-index to download source files. This flag adds source URLs\n" +
	"to the uploaded copy of each native PDB, without changing its ID or your local file. The URLs\n" +
	"contain no token, and start with the address from `symkeep cluster url set`, or else with the first\n" +
	"--server. If that address has the cluster's self-signed certificate, they usually use http, as on\n" +
	"the Connect page. Pass --source-index=URL to choose another address."

// firstServer is the value of --source-index without a URL.
const firstServer = "server"

// sourceFlags are --sources, --source-root and --source-index.
type sourceFlags struct {
	wanted bool
	roots  []string
	index  string
}

func (s *sourceFlags) add(f *pflag.FlagSet) {
	f.BoolVar(&s.wanted, "sources", false, "include the source files referenced by the debug info")
	f.StringArrayVar(&s.roots, "source-root", nil, "map a source directory in the debug info to a local one, as `FROM=TO`; implies --sources; may be repeated")
}

func (s *sourceFlags) addIndex(f *pflag.FlagSet) {
	f.StringVar(&s.index, "source-index", "", "source-index PDBs so that WinDbg and Visual Studio download source files from `URL`, which defaults to the cluster's URL or --server; implies --sources")
	f.Lookup("source-index").NoOptDefVal = firstServer
}

// indexesServer reports whether --source-index is set without a URL.
func (s *sourceFlags) indexesServer() bool {
	on, _ := strconv.ParseBool(s.index)
	return on || s.index == firstServer
}

// parse returns nil where no sources are wanted. servers are those of the push.
func (s *sourceFlags) parse(servers []agent.Server) (*agent.Sources, error) {
	from := &agent.Sources{Index: s.index}
	switch _, err := strconv.ParseBool(s.index); {
	case s.indexesServer():
		from.Index = servers[0].Base()
	case err == nil:
		from.Index = ""
	}
	if !s.wanted && len(s.roots) == 0 && from.Index == "" {
		return nil, nil
	}
	for _, text := range s.roots {
		root, err := agent.ParseSourceRoot(text)
		if err != nil {
			return nil, err
		}
		from.Roots = append(from.Roots, root)
	}
	return from, nil
}

// noSourcesError ends a push that has uploaded its symbols, but none of the build's own source files.
func noSourcesError(s *api.ResultSources) error {
	const problem = "the symbols were pushed, but none of their source files"
	if s.SuggestedFlag != "" {
		return errmsg.New(nil, remedy.Say("push again with %s", s.SuggestedFlag), problem)
	}
	return errmsg.New(nil, remedy.Say("push from the checkout that was compiled, or map its paths with --source-root"), problem+": %s", s.Reasons)
}
