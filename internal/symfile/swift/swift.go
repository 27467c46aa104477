// Package swift extracts the module, type and function from a mangled Swift symbol. Closures need this, because their debug
// information contains no other name. It is not a full demangler: it skips parameter types, and rejects symbols that it doesn't know.
//
// Source: docs/ABI/Mangling.rst in the Swift repository, sections Entities, Declaration Contexts and Identifiers.
package swift

import (
	"cmp"
	"strconv"
	"strings"

	"symkeep/internal/sys/lazyre"
)

const maxSymbol = 16 << 10 // bytes. Closures in SwiftUI have very long types

// specialMembers lists the operators that end a member without an identifier.
var specialMembers = map[string]string{"fC": "init", "fc": "init", "fD": "deinit", "fd": "deinit"}

// accessors lists the letters that follow the operator for a variable (v) or a subscript (i).
var accessors = map[string]string{"g": ".get", "s": ".set", "M": ".modify", "r": ".read", "w": ".willset", "W": ".didset", "p": ""}

// standardTypes lists the abbreviations of the types that applications often extend.
var standardTypes = map[string]string{"Sa": "Array", "SD": "Dictionary", "Sh": "Set", "SS": "String", "Si": "Int", "Sd": "Double",
	"Sb": "Bool", "Sq": "Optional", "ST": "Sequence", "Sl": "Collection"}

// thunk matches the suffixes of closure forwarders, Objective-C entry points and dispatch thunks.
var thunk = lazyre.New(`T[AaoOjD](?:T[QY]\d*_|Tm)?$`)

// Name returns a name such as Shop.Cart.pay.closure#1 for the symbol $s4Shop4CartC3payyyFyycfU_. It reports false for any other kind
// of symbol than a Swift function, accessor or closure.
func Name(symbol string) (string, bool) {
	mangled, isSwift := strings.CutPrefix(strings.TrimPrefix(symbol, "_"), "$s")
	if !isSwift || len(symbol) > maxSymbol {
		return "", false
	}
	scope, rest := readScope(tokenize(mangled))
	member, rest := readMember(rest)
	if scope == "" || member == "" {
		return "", false
	}
	name := scope + "." + member + readNested(rest)
	if thunk().MatchString(mangled) {
		name += " [thunk]"
	}
	return name, true
}

// readScope returns the module and the enclosing types, and the tokens after them. An extension belongs to the module that declares it.
func readScope(t tokens) (string, tokens) {
	var scope []string
	switch first := t.at(0); {
	case first.identifier != "":
		scope = []string{first.identifier}
	case first.operator == "s":
		scope = []string{"Swift"}
	case first.operator == "So": // imported from C or Objective-C
		scope = []string{"__C"}
	case standardTypes[first.operator] != "":
		scope = []string{"Swift", standardTypes[first.operator]}
	default:
		return "", nil
	}
	t = t[1:]
	for {
		name, kindAt := t.at(0).identifier, 1
		if t.at(2).operator == "LL" { // a private name is followed by a hash of its file
			kindAt = 3
		}
		kind := t.at(kindAt).operator
		isType := len(kind) == 1 && strings.Contains("CVOP", kind) // a class, struct, enum or protocol
		if isType && name != "" {
			scope = append(scope, name)
			t = t[kindAt+1:]
			continue
		}
		length := extensionLength(t)
		if length == 0 {
			return strings.Join(scope, "."), t
		}
		scope[0] = cmp.Or(name, scope[0])
		t = t[length:]
	}
}

// extensionLength returns the number of tokens in the extension at the start of t, or 0. An extension consists of a module, an
// optional where clause that ends with l, and the operator E.
func extensionLength(t tokens) int {
	for i, token := range t {
		switch op := token.operator; {
		case op == "E" && (i == 1 || t.at(i-1).operator == "l"):
			return i + 1
		case op != "" && strings.Contains("Ffvi", op[:1]): // the end of a member
			return 0
		}
	}
	return 0
}

// readMember returns the name of the function or accessor, and the tokens after it. Its kind comes last, after its parameter types.
func readMember(t tokens) (string, tokens) {
	name := t.at(0).identifier
	if strings.HasPrefix(t.at(1).operator, "o") { // the identifier encodes an operator such as ==
		return "", nil
	}
	for i, token := range t {
		op := token.operator
		if op == "" {
			continue
		}
		accessor, isAccessor := accessors[op[1:]]
		switch {
		case specialMembers[op] != "":
			return specialMembers[op], t[i+1:]
		case op[0] == 'i' && isAccessor:
			return "subscript" + accessor, t[i+1:]
		case op[0] == 'v' && isAccessor && name != "":
			return name + accessor, t[i+1:]
		case op == "F":
			return name, t[i+1:]
		case strings.HasPrefix(op, "fU"): // a closure in top-level code
			return "main", t[i:]
		case op[0] == 'v' || op[0] == 'f':
			return "", nil
		}
	}
	return "", nil
}

// readNested returns the closures and local functions within a member, each with a leading dot.
func readNested(t tokens) string {
	var nested strings.Builder
	for i, token := range t {
		switch op := token.operator; {
		case strings.HasPrefix(op, "fU"):
			nested.WriteString(".closure#" + ordinal(op[2:]))
		case strings.HasPrefix(op, "fu"):
			nested.WriteString(".autoclosure#" + ordinal(op[2:]))
		case strings.HasPrefix(op, "L") && strings.HasSuffix(op, "_") && t.at(i-1).identifier != "":
			nested.WriteString("." + t[i-1].identifier)
		}
	}
	return nested.String()
}

// ordinal decodes an index: "_" is the first, "0_" the second, and so on.
func ordinal(index string) string {
	n, err := strconv.Atoi(strings.TrimSuffix(index, "_"))
	if err != nil {
		return "1"
	}
	return strconv.Itoa(n + 2)
}
