package signature

import (
	"strings"

	"symkeep/internal/sys/lazyre"
)

// Rust has two mangling schemes. The legacy scheme records the names of generic parameters, as in Cart<T>::price. The v0 scheme records
// their values, as in <Cart<u8>>::price. This file gives both the same name.

var (
	// rustSyntax matches qualified paths, generic arguments and numbered closures.
	rustSyntax  = lazyre.New(`^<.*>::|::<|::\{closure#`)
	rustClosure = lazyre.New(`\{closure#\d+\}`)
	// rustArrayLength matches the end of a type such as [u8; 16], whose length may be a generic argument.
	rustArrayLength = lazyre.New(`; \w+\]`)
)

// plainRustName removes generic arguments from a Rust name, and spells the rest as the legacy scheme does. It returns other names unchanged.
func plainRustName(name string) string {
	isMSVC := strings.Contains(name, "<unnamed-")
	if isMSVC || !strings.ContainsAny(name, "<{") || !rustSyntax().MatchString(name) {
		return name
	}
	name = rustClosure().ReplaceAllString(name, "{{closure}}")
	// The legacy scheme writes module::<impl Trait for Type>::method if the impl block is in another module than the type.
	if at := strings.LastIndex(name, "::<impl "); at >= 0 {
		name = name[at+len("::"):]
	}
	if name[0] != '<' {
		return withoutGenerics(name)
	}
	end := bracketed(name)
	owner := withoutGenerics(strings.TrimSuffix(name[1:end], ">"))
	owner = strings.TrimPrefix(owner, "impl ")
	owner = rustArrayLength().ReplaceAllString(owner, "; N]")
	if trait, selfType, ok := strings.Cut(owner, " for "); ok {
		owner = selfType + " as " + trait
	}
	isNamedType := strings.Contains(owner, "::") && !strings.ContainsAny(owner, " [(")
	if !isNamedType {
		owner = "<" + owner + ">"
	}
	return owner + withoutGenerics(name[end:])
}

// withoutGenerics removes every <...> and ::<...> from a name.
func withoutGenerics(name string) string {
	var out strings.Builder
	for {
		at := strings.IndexByte(name, '<')
		if at < 0 {
			return out.String() + name
		}
		out.WriteString(strings.TrimSuffix(name[:at], "::"))
		name = name[at+bracketed(name[at:]):]
	}
}
