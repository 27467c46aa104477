package cause

import (
	"encoding/binary"
	"strings"

	"symkeep/internal/api"
)

const guessOtherSignal = "the C library recorded this abort message, but the program was terminated by a different signal"

// glibc returns the module that contains the C library.
func (p *process) glibc() api.CrashModule {
	libc, ok := p.library("libc.so", "libc-2.")
	if !ok && len(p.Modules) > 0 { // the program is linked statically
		return p.Modules[0]
	}
	return libc
}

// abortMessage returns the cause in the message that glibc recorded before it aborted. The variable __abort_msg points to whole pages that
// contain only a 4-byte size and the text. A dump has no symbols, so this searches glibc's data for such a pointer.
func (p *process) abortMessage() api.Cause {
	for at := range p.data(p.glibc()) {
		if at == 0 || at%pageSize != 0 {
			continue
		}
		const largestPage = 64 << 10
		size := binary.LittleEndian.Uint32(p.bytes(at, 4))
		if size == 0 || size%pageSize != 0 || size > largestPage {
			continue
		}
		text := strings.TrimRight(string(p.bytes(at+4, uint64(size)-4)), "\x00")
		if len(text) < 8 || !strings.HasSuffix(text, "\n") || strings.Contains(text, "\x00") {
			continue
		}
		c := fromMessage(text)
		c.Source = api.SourceAbortMessage
		if !strings.Contains(p.Info.Type, "ABRT") {
			c.Guess = guessOtherSignal
		}
		return c
	}
	return api.Cause{}
}
