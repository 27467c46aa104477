package debuginfo

// EachSymbol returns a Sink that calls visit for each symbol and ignores functions. It remembers only the most recent name, so it suits
// only symbol table readers, which pass each name immediately before its symbols.
func EachSymbol(visit func(s Symbol, name string)) Sink { return &symbolVisitor{visit: visit} }

type symbolVisitor struct {
	visit func(Symbol, string)
	name  string
}

// Name saves the name for the next call to Symbol. It returns 0 for an empty name and 1 otherwise.
func (v *symbolVisitor) Name(name []byte) Text {
	v.name = string(name)
	return Text(min(len(name), 1))
}

func (v *symbolVisitor) Symbol(s Symbol) error {
	v.visit(s, v.name)
	return nil
}

func (*symbolVisitor) Path([]byte) Text         { return 0 }
func (*symbolVisitor) Function(*Function) error { return nil }
