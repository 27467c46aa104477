package cfi

import "errors"

// Errors of Rule.Caller.
var (
	ErrOutermost = errors.New("the frame has no caller")
	ErrUnknown   = errors.New("the unwind rule needs a register or memory that is not in the dump")
	ErrDamaged   = errors.New("the unwind rule is corrupt")
)

const (
	maxSteps    = 2048 // of one rule, with its expressions
	maxValues   = 32   // on the stack of a program
	searchWords = 4    // of SearchReturn
)

// A Frame is the state of a function that has not returned.
type Frame struct {
	Registers
	// Interrupted says that PC is the address of an instruction that was about to run, and not a return address.
	Interrupted bool
	// CalleeParams is the size of the parameters that the function has pushed for its call, if the rule of the callee tells.
	CalleeParams uint64
}

// A Stack is the memory that rules read.
type Stack interface {
	// Load returns the number of size bytes at addr, and whether the dump has them. size is 1 to 8.
	Load(addr, size uint64) (uint64, bool)
	// IsReturn reports whether v looks like a return address.
	IsReturn(v uint64) bool
}

// Caller applies the rule to a frame, and returns the frame of the caller, whose PC and SP are known. Registers that the rule
// does not set keep their values. The time is bounded, whatever the bytes of r.
func (r Rule) Caller(arch *Arch, callee *Frame, stack Stack) (Frame, error) {
	m := machine{arch: arch, stack: stack, callee: callee, caller: Frame{Registers: callee.Registers}}
	m.caller.known &= 1<<CFA - 1
	if err := m.run(&program{cursor: cursor{data: r}}); err != nil {
		return Frame{}, err
	}
	if need := uint64(1<<arch.PC | 1<<arch.SP); m.caller.known&m.assigned&need != need {
		return Frame{}, ErrUnknown
	}
	m.caller.known &= 1<<CFA - 1
	return m.caller, nil
}

// A value is a number on the stack of a program. The zero value is unknown.
type value struct {
	n     uint64
	known bool
}

// A program is a running rule, or an expression in it. It becomes bad if its stack is too empty or too full.
type program struct {
	cursor
	values     [maxValues]value
	depth      int
	expression bool
}

func (p *program) push(v value) {
	if p.depth == maxValues {
		p.fail()
		return
	}
	p.values[p.depth] = v
	p.depth++
}

// peek returns the value that has n others above it.
func (p *program) peek(n int) value {
	if n >= p.depth {
		p.fail()
		return value{}
	}
	return p.values[p.depth-1-n]
}

func (p *program) pop() value {
	v := p.peek(0)
	p.depth = max(0, p.depth-1)
	return v
}

func (p *program) jump(distance int64) {
	if p.at += int(distance); p.at < 0 || p.at > len(p.data) {
		p.fail()
	}
}

type machine struct {
	arch     *Arch
	stack    Stack
	callee   *Frame
	caller   Frame
	assigned uint64 // a bit for each register
	steps    int
}

func (m *machine) run(p *program) error {
	for p.more() {
		if m.steps++; m.steps > maxSteps {
			return ErrDamaged
		}
		switch op := Op(p.byte()); {
		case op < AlignDown:
			m.dwarf(p, op)
		case p.expression:
			return ErrDamaged
		case op == Outermost:
			return ErrOutermost
		default:
			m.own(p, op)
		}
	}
	if p.bad {
		return ErrDamaged
	}
	return nil
}

// own runs an operation that DWARF does not have.
func (m *machine) own(p *program, op Op) {
	switch op {
	case AlignDown:
		m.binary(p, op)
	case Unknown:
		p.push(value{})
	case CalleeParams:
		p.push(m.number(m.callee.CalleeParams))
	case SearchReturn:
		p.push(m.searchReturn(p.pop()))
	case Interrupted:
		m.caller.Interrupted = true
	case opCurrent:
		p.push(m.register(&m.caller, p.unsigned(), p.signed()))
	case opSet:
		m.set(p, p.unsigned(), p.pop())
	case opParams:
		m.caller.CalleeParams = p.unsigned()
	case opExpression:
		p.push(m.expression(p.bytes(p.unsigned())))
	default:
		p.fail()
	}
}

// dwarf runs an operation of DWARF 5, section 2.5.1.
func (m *machine) dwarf(p *program, op Op) {
	switch {
	case op >= 0x30 && op < 0x50: // lit0 to lit31
		p.push(m.number(uint64(op - 0x30)))
	case op >= 0x70 && op < 0x90: // breg0 to breg31
		p.push(m.register(m.callee, uint64(op-0x70), p.signed()))
	case op == opCallee:
		p.push(m.register(m.callee, p.unsigned(), p.signed()))
	case op >= 0x08 && op < 0x10 && op%2 == 0: // const1u to const8u
		p.push(m.number(p.fixed(1 << ((op - 0x08) / 2))))
	case op >= 0x08 && op < 0x10: // const1s to const8s
		p.push(m.number(uint64(p.fixedSigned(1 << ((op - 0x08) / 2)))))
	case op == 0x10: // constu
		p.push(m.number(p.unsigned()))
	case op == opConst:
		p.push(m.number(uint64(p.signed())))
	case op == Load:
		p.push(m.load(p.pop(), m.arch.Word))
	case op == 0x94: // deref_size
		p.push(m.load(p.pop(), uint64(p.byte())))
	case op == 0x12: // dup
		p.push(p.peek(0))
	case op == 0x13: // drop
		p.pop()
	case op == 0x14: // over
		p.push(p.peek(1))
	case op == 0x15: // pick
		p.push(p.peek(int(p.byte())))
	case op == 0x16: // swap
		first, second := p.pop(), p.pop()
		p.push(first)
		p.push(second)
	case op == 0x17: // rot
		first, second, third := p.pop(), p.pop(), p.pop()
		p.push(first)
		p.push(third)
		p.push(second)
	case op == 0x19 || op == 0x1f || op == 0x20 || op == 0x23:
		m.unary(p, op)
	case op == 0x28: // bra
		if distance, v := p.fixedSigned(2), p.pop(); !v.known {
			p.fail()
		} else if v.n != 0 {
			p.jump(distance)
		}
	case op == 0x2f: // skip
		p.jump(p.fixedSigned(2))
	case op >= And && op < 0x2f:
		m.binary(p, op)
	case op != 0x96: // nop
		p.fail()
	}
}

func (m *machine) unary(p *program, op Op) {
	v := p.pop()
	switch op {
	case 0x19: // abs
		v.n = uint64(max(m.arch.signed(v.n), -m.arch.signed(v.n)))
	case 0x1f: // neg
		v.n = -v.n
	case 0x20: // not
		v.n = ^v.n
	case 0x23: // plus_uconst
		v.n += p.unsigned()
	}
	p.push(value{m.arch.wrap(v.n), v.known})
}

func (m *machine) binary(p *program, op Op) {
	right, left := p.pop(), p.pop()
	if !left.known || !right.known || right.n == 0 && (op == Div || op == Mod || op == AlignDown) {
		p.push(value{})
		return
	}
	p.push(m.number(m.compute(op, left.n, right.n)))
}

func (m *machine) compute(op Op, a, b uint64) uint64 {
	sa, sb := m.arch.signed(a), m.arch.signed(b)
	switch op {
	case Add:
		return a + b
	case Sub:
		return a - b
	case Mul:
		return a * b
	case Div:
		return uint64(sa / sb)
	case Mod:
		return a % b
	case AlignDown:
		return a - a%b
	case And:
		return a & b
	case 0x21: // or
		return a | b
	case 0x24: // shl
		return a << b
	case 0x25: // shr
		return a >> b
	case 0x26: // shra
		return uint64(sa >> b)
	case 0x27: // xor
		return a ^ b
	}
	if [...]bool{sa == sb, sa >= sb, sa > sb, sa <= sb, sa < sb, sa != sb}[op-0x29] { // eq, ge, gt, le, lt, ne
		return 1
	}
	return 0
}

func (m *machine) number(n uint64) value { return value{m.arch.wrap(n), true} }

func (m *machine) register(f *Frame, r uint64, offset int64) value {
	if r >= registers {
		return value{}
	}
	n, known := f.Value(Reg(r))
	return value{m.arch.wrap(n + uint64(offset)), known}
}

func (m *machine) set(p *program, r uint64, v value) {
	switch {
	case r >= registers:
		p.fail()
	case v.known:
		m.caller.Set(Reg(r), v.n)
		m.assigned |= 1 << r
	default:
		m.caller.Forget(Reg(r))
	}
}

func (m *machine) load(addr value, size uint64) value {
	if !addr.known || size == 0 || size > m.arch.Word {
		return value{}
	}
	n, known := m.stack.Load(addr.n, size)
	return value{n, known}
}

func (m *machine) searchReturn(start value) value {
	for i := range uint64(searchWords) {
		at := value{m.arch.wrap(start.n + i*m.arch.Word), start.known}
		if v := m.load(at, m.arch.Word); v.known && m.stack.IsReturn(v.n) {
			return at
		}
	}
	return start
}

func (m *machine) expression(code []byte) value {
	p := program{cursor: cursor{data: code}, expression: true}
	p.push(m.register(&m.caller, uint64(CFA), 0))
	if m.run(&p) != nil {
		return value{}
	}
	return p.pop()
}
