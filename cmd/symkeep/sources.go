package main

import (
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

// sourceFlags are --sources and --source-root.
type sourceFlags struct {
	wanted bool
	roots  []string
}

func (s *sourceFlags) add(f *pflag.FlagSet) {
	f.BoolVar(&s.wanted, "sources", false, "add the source files that debug information names")
	f.StringArrayVar(&s.roots, "source-root", nil, "`FROM=TO`: read source files from TO if the debug information has them below FROM; implies --sources; may be repeated")
}

// parse returns nil where no sources are wanted.
func (s *sourceFlags) parse() (*agent.Sources, error) {
	if !s.wanted && len(s.roots) == 0 {
		return nil, nil
	}
	from := &agent.Sources{}
	for _, text := range s.roots {
		root, err := agent.ParseSourceRoot(text)
		if err != nil {
			return nil, err
		}
		from.Roots = append(from.Roots, root)
	}
	return from, nil
}
