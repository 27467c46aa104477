package wasm

import "symkeep/internal/symfile"

// Code returns the addresses of the instructions. DWARF counts them from the start of the content
// of the code section. Address 0 is never an instruction, and marks functions that the linker removed.
func (m *Module) Code() []symfile.Range {
	if m.code.end == m.code.off {
		return nil
	}
	return []symfile.Range{{Start: 1, End: uint64(m.code.end - m.code.off)}}
}

// EachFunction calls visit for the functions with a body, if the name section names every function,
// as linkers write it. Errors wrap ErrHeader, or are those of the reader.
func (m *Module) EachFunction(visit func(symfile.Function)) error {
	if len(m.names) == 0 || m.Code() == nil {
		return nil
	}
	names, end := m.reader(m.names[0]), m.names[0].end
	for names.at < end {
		kind, size, err := names.header(end)
		if err != nil {
			return err
		}
		if kind == namesFunctions {
			return m.pairBodies(names, end, visit)
		}
		if err := names.skip(subsectionText, size, end); err != nil {
			return err
		}
	}
	return nil
}

// pairBodies reads the names of functions and their bodies side by side. Imported functions have
// the lowest indexes, and no body.
func (m *Module) pairBodies(names *sectionReader, end int64, visit func(symfile.Function)) error {
	code := m.reader(m.code)
	named, err := names.number("number of names", end)
	if err != nil {
		return err
	}
	bodies, err := code.number("number of functions", m.code.end)
	if err != nil || named < bodies {
		return err
	}
	for i := range named {
		index, name, err := names.name(end)
		if err != nil || index != i {
			return err
		}
		if i < named-bodies {
			continue
		}
		size, err := code.number("function size", m.code.end)
		if err != nil {
			return err
		}
		if err := code.skip("function", size, m.code.end); err != nil {
			return err
		}
		// A body starts with its local variables, which have no lines, so this is its last instruction.
		visit(symfile.Function{Name: name, Addr: uint64(code.at - 1 - m.code.off), Global: true})
	}
	return nil
}
