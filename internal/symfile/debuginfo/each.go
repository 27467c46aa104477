package debuginfo

// EachSymbol returns a Sink for readers of symbol tables, which pass each name directly before its symbols. It stores only the last name.
func EachSymbol(visit func(s Symbol, name string)) Sink { return &symbolVisitor{visit: visit} }

type symbolVisitor struct {
	visit func(Symbol, string)
	name  string
}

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
