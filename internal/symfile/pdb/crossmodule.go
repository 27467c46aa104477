package pdb

import (
	"bytes"
	"cmp"
	"strings"

	"symkeep/internal/symfile/debuginfo"
)

// With link-time code generation, a module inlines functions of other modules. It then has no index of the id stream for such a
// function, but the number of one of its imports. The other module exports the index.
// Source: microsoft/microsoft-pdb, include/cvinfo.h, CrossScopeId, CrossScopeReferences and LocalIdAndGlobalIdPair.
const (
	subsecImports = 0xF7
	subsecExports = 0xF8
	importedID    = 1 << 31
)

// moduleImports are the ids that a module imports from one other module.
type moduleImports struct {
	module uint32 // offset of its name in /names
	ids    []byte // 4 bytes each
}

// moduleExports has the indexes in the id stream by the ids that modules export.
type moduleExports struct {
	modules map[string][]Module // by name in lower case
	ids     map[uint32]map[uint32]uint32
	buf     bytes.Buffer
}

func appendImports(imports []moduleImports, data []byte) []moduleImports {
	for d := (cursor{b: data}); len(d.b) >= 8; {
		imports = append(imports, moduleImports{d.u32(), d.take(4 * d.u32())})
	}
	return imports
}

// inlineeName returns the name of a function that the current module has inlined.
func (r *functionReader) inlineeName(id uint32) (debuginfo.Text, error) {
	if id&importedID == 0 {
		return r.ids.functionName(id, r.sink), nil
	}
	from, at := int(id>>20&0x7ff), 4*int(id&0xfffff)
	if from >= len(r.lines.imports) || at >= len(r.lines.imports[from].ids) {
		return 0, nil
	}
	imports := r.lines.imports[from]
	exported, err := r.exportsOf(imports.module)
	return r.ids.functionName(exported[le.Uint32(imports.ids[at:])], r.sink), err
}

// exportsOf returns the exports of the module whose name is at an offset in /names. If several modules have that name, an id that
// they export with different indexes gets none.
func (r *functionReader) exportsOf(name uint32) (map[uint32]uint32, error) {
	e := &r.exports
	if ids, ok := e.ids[name]; ok {
		return ids, nil
	}
	if e.modules == nil {
		e.modules, e.ids = map[string][]Module{}, map[uint32]map[uint32]uint32{}
		for _, m := range r.modules {
			key := strings.ToLower(m.Name)
			e.modules[key] = append(e.modules[key], m)
		}
	}
	ids := map[uint32]uint32{}
	e.ids[name] = ids
	for _, m := range e.modules[strings.ToLower(string(textAt(r.strings, name)))] {
		if err := r.spend(1 + int(m.C13Bytes)); err != nil {
			return nil, err
		}
		p, err := r.f.loadLines(m, &e.buf)
		damage := p.subsections(subsecExports, func(sub subsection) error {
			for data := p.loaded(sub.off, sub.end); len(data) >= 8; data = data[8:] {
				id, index := le.Uint32(data), le.Uint32(data[4:])
				if other, ok := ids[id]; ok && other != index {
					index = 0
				}
				ids[id] = index
			}
			return nil
		})
		if err := r.skipDamage(cmp.Or(err, damage)); err != nil {
			return nil, err
		}
	}
	return ids, nil
}
