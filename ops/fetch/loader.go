package fetch

import (
	"io"
	"slices"

	"symkeep/internal/render/tools"
	"symkeep/internal/symfile/elf"
)

// A program that is started as `ld.so ./app` is not the one that the kernel has executed. Debuggers then have to open its core dump
// with the loader, and be told where the loader has put the program.

// A coreLayout has the addresses of a core dump's modules.
type coreLayout struct {
	executed string            // path of the file that the kernel has executed; may be empty
	starts   map[string]uint64 // by path
}

// readCoreLayout returns an empty layout if the dump is corrupt, which the reader of its modules reports.
func readCoreLayout(r io.ReaderAt, size int64) coreLayout {
	core, err := elf.Parse(r, size)
	if err != nil {
		return coreLayout{}
	}
	mapped, _ := core.Core()
	executed, _ := core.ExecutedStart()
	layout := coreLayout{starts: map[string]uint64{}}
	for _, m := range mapped {
		layout.starts[m.Path] = m.Start
		if m.Start == executed {
			layout.executed = m.Path
		}
	}
	return layout
}

// programs returns the path of the file with which debuggers open a core dump, or "". If that is the loader, it also returns the
// program.
func (f *folder) programs(s *subject) (executed string, loaded tools.LoadedProgram) {
	i := slices.IndexFunc(s.modules, func(m *module) bool { return m.isProgram })
	if s.kind != tools.Core || i < 0 {
		return "", loaded
	}
	program := s.modules[i]
	i = slices.IndexFunc(s.modules, func(m *module) bool { return m.origin == s.layout.executed && m.pathOf(roleImage) != "" })
	if i < 0 || s.modules[i].isProgram {
		return f.imagePath(s, program), loaded
	}
	loaded.Path = f.imagePath(s, program)
	if !program.isFixed {
		loaded.Offset = s.layout.starts[program.origin]
	}
	return f.imagePath(s, s.modules[i]), loaded
}

// goProgram returns the file with which Delve opens a core dump, if a Go program has written it.
func (f *folder) goProgram(s *subject) tools.GoProgram {
	i := slices.IndexFunc(s.modules, func(m *module) bool { return m.isProgram })
	if s.kind != tools.Core || i < 0 || !s.modules[i].fromGo || s.modules[i].debugFile == nil {
		return tools.GoProgram{}
	}
	program := s.modules[i]
	if program.debugFile.image { // the program before it was stripped
		return tools.GoProgram{Path: program.debugFile.path}
	}
	return tools.GoProgram{Path: f.imagePath(s, program), IsStripped: true}
}
