package cause

import (
	"slices"
	"strings"

	"symkeep/internal/crash/addrmap/build"
)

// This file finds the type name of an exception. A std::type_info points to its vtable, its name and the type_info of its base class. A
// core dump contains these pointers, but usually not the name, which is read-only data in the binary.

// typeName returns the demangled name of the std::type_info at the address info, or "" if the dump does not reveal it.
func (p *process) typeName(info uint64) string {
	at := p.word(info + p.arch.Word)
	name := build.TypeName("_ZTI" + strings.TrimPrefix(p.text(at), "*")) // a star marks a local type
	if name == "" {
		name = p.standardTypes(p.word(info))[at]
	}
	return name
}

// stdexcept has the classes of <stdexcept> in the order in which libstdc++ defines them, and the index of each base class.
// -1 stands for std::exception.
var stdexcept = []struct {
	name string
	base int
}{
	{"std::logic_error", -1}, {"std::domain_error", 0}, {"std::invalid_argument", 0}, {"std::length_error", 0}, {"std::out_of_range", 0},
	{"std::runtime_error", -1}, {"std::range_error", 5}, {"std::overflow_error", 5}, {"std::underflow_error", 5},
}

// A class holds the addresses of its own name and its base class's name. They identify a type even if its type_info was copied.
type class struct{ name, base uint64 }

// standardTypes finds libstdc++'s exception classes by the shape of their inheritance tree. It maps the address of each type's name to
// that name. vtable is the first pointer in the type_info of any class with a single base.
func (p *process) standardTypes(vtable uint64) map[uint64]string {
	runtime, _ := p.library("libstdc++.so")
	var classes []class
	children := map[uint64]int{}
	for words := slices.Collect(p.data(runtime)); len(words) >= 3 && vtable != 0; words = words[1:] {
		if words[0] == vtable {
			c := class{words[1], p.word(words[2] + p.arch.Word)}
			classes = append(classes, c)
			children[c.base]++
		}
	}
	for i := range classes {
		if !isStdexcept(classes[i:]) {
			continue
		}
		names, root := map[uint64]string{}, classes[i].base
		for n, c := range stdexcept {
			names[classes[i+n].name] = c.name
		}
		// bad_alloc has exactly two subclasses: bad_array_length and bad_array_new_length.
		found := slices.DeleteFunc(classes, func(c class) bool { return c.base != root || children[c.name] != 2 })
		if len(found) == 1 {
			names[found[0].name] = "std::bad_alloc"
		}
		return names
	}
	return nil
}

// isStdexcept reports whether classes starts with the hierarchy in stdexcept, with the names at ascending addresses.
func isStdexcept(classes []class) bool {
	if len(classes) < len(stdexcept) {
		return false
	}
	for i, c := range stdexcept {
		base := classes[0].base
		if c.base >= 0 {
			base = classes[c.base].name
		}
		isInOrder := i == 0 || classes[i].name > classes[i-1].name
		if classes[i].base != base || !isInOrder {
			return false
		}
	}
	return true
}
