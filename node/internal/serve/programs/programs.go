// Package programs finds the builds of symkeep that a node offers for download: the program of the node, and the programs for other
// systems that were installed with it. An Installation is safe for concurrent use.
package programs

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// systems are those for which symkeep is released, sorted.
var systems = []string{"darwin-amd64", "darwin-arm64", "linux-amd64", "linux-arm64", "windows-amd64", "windows-arm64"}

const ownSystem = runtime.GOOS + "-" + runtime.GOARCH

// otherNames translates what uname and Windows call a system, in lower case.
var otherNames = strings.NewReplacer("x86_64", "amd64", "x64", "amd64", "aarch64", "arm64", "macos", "darwin", ".exe", "")

// An Installation is a running program, and the programs that belong to it.
type Installation struct {
	own string // the file of the running program
	dir string // has symkeep-SYSTEM, with .exe for Windows
}

// Beside returns the programs that belong to the one at path. For PREFIX/bin/symkeep, the others are in PREFIX/lib/symkeep.
func Beside(path string) Installation {
	return Installation{own: path, dir: filepath.Join(filepath.Dir(path), "..", "lib", "symkeep")}
}

// Programs lists the programs that are installed now.
func (s Installation) Programs(context.Context) (api.ProgramsResponse, error) {
	r := api.ProgramsResponse{Programs: []api.Program{}}
	for _, system := range systems {
		if fi, err := os.Stat(s.path(system)); err == nil && fi.Mode().IsRegular() {
			r.Programs = append(r.Programs, api.Program{System: system, Name: "symkeep" + extension(system), Size: fi.Size()})
		}
	}
	return r, nil
}

// OpenProgram opens the program for a system, which may be spelled as `uname -s` and `uname -m` print it. The caller closes the file.
// If there is no such program, the error wraps catalog.ErrNotFound and names the others.
func (s Installation) OpenProgram(ctx context.Context, system string) (*os.File, api.Program, error) {
	installed, _ := s.Programs(ctx)
	var names []string
	for _, p := range installed.Programs {
		if p.System != otherNames.Replace(strings.ToLower(system)) {
			names = append(names, p.System)
			continue
		}
		f, err := os.Open(s.path(p.System))
		if err != nil {
			return nil, p, err
		}
		fi, err := f.Stat() // an upgrade may have replaced the file
		if err != nil {
			f.Close()
			return nil, p, err
		}
		p.Size = fi.Size()
		return f, p, nil
	}
	return nil, api.Program{}, errmsg.New(catalog.ErrNotFound, remedy.Say("install the nodes from the deb or rpm package, which offers all platforms"),
		"this node has no symkeep binary for %.40q, only for %s", system, strings.Join(names, ", "))
}

func (s Installation) path(system string) string {
	if system == ownSystem {
		return s.own
	}
	return filepath.Join(s.dir, "symkeep-"+system+extension(system))
}

func extension(system string) string {
	if strings.HasPrefix(system, "windows-") {
		return ".exe"
	}
	return ""
}
