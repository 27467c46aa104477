package cause

import (
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/addrmap/build"
)

// This file names the type of an exception. A std::type_info has three pointers: to its virtual functions, to its name, and to the
// type_info of its base class. A core dump has the pointers, but usually not the name, because that is a constant in a file.

// typeName returns the name in a std::type_info. If only the symbols have it, typeName stores the address info in the crash.
func (p *process) typeName(info uint64) string {
	at := p.word(info + p.arch.Word)
	name := build.TypeName("_ZTI" + strings.TrimPrefix(p.text(at), "*")) // a star marks a local type
	if name == "" {
		name = p.standardTypes(p.word(info))[at]
	}
	if name == "" {
		p.ThrowInfo = api.Hex(info)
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

// A class has the addresses of its name and of the name of its base. They identify a type even if the program has a copy of its type_info.
type class struct{ name, base uint64 }

// standardTypes recognizes the exceptions of libstdc++ by the shape of their family tree, and returns them by the addresses of their
// names. methods is the first pointer in the type_info of a class with one base.
func (p *process) standardTypes(methods uint64) map[uint64]string {
	runtime, _ := p.library("libstdc++.so")
	var classes []class
	children := map[uint64]int{}
	for words := slices.Collect(p.data(runtime)); len(words) >= 3 && methods != 0; words = words[1:] {
		if words[0] == methods {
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
		// Its children are bad_array_length and bad_array_new_length.
		if found := slices.DeleteFunc(classes, func(c class) bool { return c.base != root || children[c.name] != 2 }); len(found) == 1 {
			names[found[0].name] = "std::bad_alloc"
		}
		return names
	}
	return nil
}

func isStdexcept(classes []class) bool {
	if len(classes) < len(stdexcept) {
		return false
	}
	for i, c := range stdexcept {
		base := classes[0].base
		if c.base >= 0 {
			base = classes[c.base].name
		}
		if classes[i].base != base || i > 0 && classes[i].name <= classes[i-1].name {
			return false
		}
	}
	return true
}
