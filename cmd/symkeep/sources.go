package main

import (
	"strconv"

	"github.com/spf13/pflag"

	"symkeep/agent"
)

const sourcesHelp = "--sources adds the source files that the debug information names, so that debuggers can list\n" +
	"source code without a local copy (debuginfod). For programs in archives, such as deb and rpm,\n" +
	"the source files come from the pushed archives, and for other programs from this machine. The\n" +
	"command reads every file that the debug information names, so use --sources only for builds that\n" +
	"you trust.\n\n" +
	"If the source files are in another folder than during the build, use --source-root FROM=TO.\n" +
	"Files that the debug information has below FROM are then read from TO, for example after a build\n" +
	"with -ffile-prefix-map=TO=FROM. A FROM of . stands for relative names."

const sourceIndexHelp = "WinDbg and Visual Studio fetch source files only with --source-index. It pushes a copy of each\n" +
	"native PDB that also has the URLs of its source files. Your files and their ids do not change.\n" +
	"The URLs begin with the first --server, without a token. If it has the cluster's own certificate,\n" +
	"they follow the page Connect, which usually means http. For another address, write\n" +
	"--source-index=URL."

// firstServer is the value of --source-index without a URL.
const firstServer = "server"

// sourceFlags are --sources, --source-root and --source-index.
type sourceFlags struct {
	wanted bool
	roots  []string
	index  string
}

func (s *sourceFlags) add(f *pflag.FlagSet) {
	f.BoolVar(&s.wanted, "sources", false, "add the source files that debug information names")
	f.StringArrayVar(&s.roots, "source-root", nil, "`FROM=TO`: read source files from TO if the debug information has them below FROM; implies --sources; may be repeated")
}

func (s *sourceFlags) addIndex(f *pflag.FlagSet) {
	f.StringVar(&s.index, "source-index", "", "write the address of the server, or with = this `URL`, into the pushed PDBs, so that WinDbg and Visual Studio fetch source files; implies --sources")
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
