//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"symkeep/internal/api"
)

// A crash has one frame, at the start of a function plus crashOffset.
type crash struct {
	file  *file
	start int
	// allowed returns the contents from which the name of the function may come by now.
	allowed func() []*file
}

const crashOffset = 8

// crashIn draws a crash in a file of a package.
func (c *client) crashIn(f *file) crash {
	const leastLines = 40
	return crash{f, 0x2000 + 16*c.random.IntN(leastLines), func() []*file { return c.ledger.allowed(f.key()) }}
}

func (c *client) crashInForeign(f *foreign) crash {
	cr := c.crashIn(f.file)
	cr.allowed = f.allowed
	return cr
}

// symbolicateSomething sends a crash in a module of a package or of the upstream.
func (c *client) symbolicateSomething(ctx context.Context) {
	ps := c.ledger.snapshot()
	if len(ps) == 0 || c.random.IntN(4) == 0 {
		c.symbolicate(ctx, c.anyURL(), c.crashInForeign(c.vendor.draw(c.random)))
		return
	}
	cr := c.crashIn(ps[c.random.IntN(len(ps))].files[0])
	c.mu.Lock()
	c.crashes = append(c.crashes, cr)
	c.mu.Unlock()
	c.symbolicate(ctx, c.anyURL(), cr)
}

// symbolicate sends a crash to one node, checks the answer, and reports whether the frame has a function.
func (c *client) symbolicate(ctx context.Context, base string, cr crash) bool {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	call := c.history.now()
	stacks, err := c.sendCrash(ctx, base, cr)
	end, _ := ended(err)
	outcome := outcomeName(end, err)
	if end == done {
		outcome, err = c.ledger.judgeStacks(cr, stacks, c.history.since(call))
	}
	if err != nil && end != never && end != unknown {
		c.tally.bug("crash in %s at %s: %v", cr.file.key(), base, err)
	}
	c.tally.count("crashes", outcome)
	return outcome == rightFunction
}

// sendCrash uploads the report of a sanitizer in two parts. If no build id leads to the file, it sends the frame as JSON.
func (c *client) sendCrash(ctx context.Context, base string, cr crash) (api.Stacks, error) {
	f, offset := cr.file, cr.start+crashOffset
	if f.buildID() == nil {
		return c.pool.at(base).Symbolicate(ctx, api.Crash{
			Modules: []api.CrashModule{{Name: f.name, Keys: []api.ModuleKey{{Role: api.KeySym, Q: f.path()[1:]}}}},
			Threads: []api.CrashThread{{Frames: []api.CrashFrame{{Offset: api.Hex(offset)}}}},
		})
	}
	report := io.MultiReader(
		strings.NewReader(strings.Repeat("a line of the log\n", 4000)),
		interlude(func() {
			time.Sleep(50 * time.Millisecond) // for the node to store the first part
			c.midway(loadCrash, base)
		}),
		strings.NewReader(fmt.Sprintf("    #0 %#x  (/lib/%s+%#x) (BuildId: %x)\n", 0x70000000+offset, f.name, offset, f.buildID())),
	)
	out, err := c.pool.at(base).SymbolicateFile(ctx, api.CrashFile{Name: "crash.txt", Size: -1}, report)
	if out.Stacks == nil {
		return api.Stacks{}, err
	}
	return *out.Stacks, err
}

// An interlude is an empty reader that runs a function.
type interlude func()

// Read implements io.Reader.
func (f interlude) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

// buildID returns the build id from which Breakpad would derive the debug id, or nil if the age is not 0.
func (f *file) buildID() []byte {
	if f.id[32:] != "0" {
		return nil
	}
	id, _ := hex.DecodeString(f.id[:32])
	slices.Reverse(id[:4])
	slices.Reverse(id[4:6])
	slices.Reverse(id[6:8])
	return id
}

const rightFunction = "right function"

// judgeStacks returns the kind of an answer, and an error if it is false. If a good package has the symbols, a frame may lack its
// function only if the answer says that a retry may help.
func (l *ledger) judgeStacks(cr crash, stacks api.Stacks, at span) (outcome string, err error) {
	if len(stacks.Threads) != 1 || len(stacks.Threads[0].Frames) != 1 {
		return "wrong", fmt.Errorf("threads %+v, wanted one frame", stacks.Threads)
	}
	function := stacks.Threads[0].Frames[0].Function
	record := fmt.Appendf(nil, "PUBLIC %x 0 %s\n", cr.start, function)
	switch p, _ := l.owed(cr.file.key(), at); {
	case slices.ContainsFunc(cr.allowed(), func(f *file) bool { return bytes.Contains(f.bytes(), record) }):
		return rightFunction, nil
	case function != "":
		return "wrong", fmt.Errorf("function %q, which no allowed file has at %#x", function, cr.start)
	case stacks.Behind != "":
		return "retry advised", nil
	case p != nil:
		return "wrong", fmt.Errorf("no function at %s, but %s is good: %+v", at, p.label(), stacks.Modules[0].Why)
	}
	return "no symbols", nil
}

// auditedCrashes limits the time of the audit, because each crash may need a child process.
const auditedCrashes = 15

// symbolicateAgain repeats crashes from the whole run on every node. So no fault may have left a wrong index, or a remembered failure.
func (a *audit) symbolicateAgain(ctx context.Context) error {
	shown := a.shownKeys()
	crashes := slices.DeleteFunc(a.crashes, func(cr crash) bool { return !shown[cr.file.key()] })
	n := min(len(crashes), auditedCrashes)
	for i := range n {
		cr := crashes[i*len(crashes)/n]
		for _, node := range a.nodes {
			if !retry(ctx, func() bool { return a.symbolicate(ctx, node.url, cr) }) {
				a.tally.late("audit: crash in %s at %s: no function after %v", cr.file.key(), node.name, retryLimit)
				return ctx.Err()
			}
		}
	}
	a.tally.say("audit: %d crashes symbolicated by each node", n)
	return ctx.Err()
}
