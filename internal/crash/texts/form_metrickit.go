package texts

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/sys/lazyre"
)

// The JSON of MetricKit: an MXDiagnosticPayload, one diagnostic, or an MXCallStackTree. Each frame has the UUID of its module. In a
// crash, the subframe of a frame is its caller. The other diagnostics are trees of samples, whose roots are the outermost frames.

var _ = register(&form{recognize: containsAny(`"callStackRootFrames"`), document: readMetricKit, address: callersReturn})

type metricStack struct {
	Attributed bool          `json:"threadAttributed"`
	Roots      []metricFrame `json:"callStackRootFrames"`
}

type metricFrame struct {
	UUID    string        `json:"binaryUUID"`
	Name    string        `json:"binaryName"`
	Offset  uint64        `json:"offsetIntoBinaryTextSegment"`
	Address uint64        `json:"address"`
	Samples uint64        `json:"sampleCount"`
	Sub     []metricFrame `json:"subFrames"`
}

// metricKey matches the key of a list of diagnostics, and the key of the stacks of one diagnostic.
var metricKey = lazyre.New(`"(?:(\w+)Diagnostics|callStacks)"\s*:`)

func readMetricKit(t *crashText, p pasted) error {
	for _, text := range p.asJSON() {
		whole := t.addDiagnostics(text)
		if t.frames > 0 && !whole {
			t.note("the MetricKit JSON is truncated or corrupt, so some diagnostics are missing")
		}
		if t.frames > 0 {
			return nil
		}
	}
	return errors.New(`the MetricKit JSON is truncated, corrupt or contains no frames: expected a complete "callStacks" list`)
}

// addDiagnostics adds the stacks of all diagnostics, up to the first one that is damaged.
func (t *crashText) addDiagnostics(text string) (whole bool) {
	kind, list, count := "", text, 0
	for t.tooLarge() == nil {
		at := metricKey().FindStringSubmatchIndex(text)
		if at == nil {
			break
		}
		if at[2] >= 0 {
			kind, list, count, text = text[at[2]:at[3]], text[at[1]:], 0, text[at[1]:]
			continue
		}
		text = text[at[1]:]
		var stacks []metricStack
		d := json.NewDecoder(strings.NewReader(text[:min(len(text), maxIPSField)]))
		if d.Decode(&stacks) != nil {
			return false
		}
		text = text[d.InputOffset():]
		count++
		t.announce("", "")
		hadCrash := t.crash.Info.Thread != nil
		for i, s := range stacks {
			t.addMetricStack(s, kind, fmt.Sprintf("%s %d, thread %d", cmp.Or(kind, "diagnostic"), count, i))
		}
		if kind == "hang" && t.heading == nil { // the diagnostic has a stack
			t.setCause(api.Cause{Kind: api.CauseHang})
		}
		if !hadCrash && t.crash.Info.Thread != nil && count == 1 {
			t.metricReason(list)
		}
	}
	return true
}

// machExceptions has the names of the exception types by number, from mach/exception_types.h.
var machExceptions = map[int]string{1: "EXC_BAD_ACCESS", 2: "EXC_BAD_INSTRUCTION", 3: "EXC_ARITHMETIC", 6: "EXC_BREAKPOINT", 10: "EXC_CRASH", 11: "EXC_RESOURCE", 12: "EXC_GUARD"}

// metricReason reads the first description of a crash in a text.
func (t *crashText) metricReason(text string) {
	about := ipsField[struct {
		ExceptionType, Signal int
		TerminationReason     string
	}](text, "diagnosticMetaData")
	if name := machExceptions[about.ExceptionType]; name != "" {
		t.crash.Info.Type = fmt.Sprintf("%s (signal %d)", name, about.Signal)
	}
	t.messages.AddTerminationReason(about.TerminationReason)
	t.setCause(t.messages.Next(t.crash.Info.Type))
}

func (t *crashText) addMetricStack(s metricStack, kind, name string) {
	chain, isChain := metricChain(s.Roots)
	if len(chain) == 0 || t.tooLarge() != nil {
		return
	}
	first, last := chain[0], chain[len(chain)-1]
	topFirst := kind == "crash" || kind == "" && first.Samples <= 1
	if kind != "crash" && first.startsThread() != last.startsThread() {
		topFirst = last.startsThread() && (first.Samples <= 1 || last.Name != pthreadLibrary) // threads also wait in that library
	}
	if !isChain || !topFirst {
		tree := &callTree{name: name}
		t.addMetricNodes(tree, nil, s.Roots)
		t.addTree(tree)
		return
	}
	t.start(name, 0)
	t.crashes = s.Attributed && (kind == "crash" || kind == "")
	for _, f := range chain {
		t.add(noNumber, t.metricFrame(f))
	}
}

// metricChain returns the first path of a tree, and whether the tree has no other.
func metricChain(frames []metricFrame) (chain []metricFrame, only bool) {
	for only = true; len(frames) > 0; frames = frames[0].Sub {
		chain, only = append(chain, frames[0]), only && len(frames) == 1
	}
	return chain, only
}

const pthreadLibrary = "libsystem_pthread.dylib"

func (f metricFrame) startsThread() bool {
	return slices.Contains([]string{"dyld", "libdyld.dylib", pthreadLibrary}, f.Name)
}

func (t *crashText) addMetricNodes(tree *callTree, parent *callNode, frames []metricFrame) {
	for _, f := range frames {
		if t.tooLarge() != nil {
			return
		}
		n := &callNode{parent: parent, frame: t.metricFrame(f), samples: max(f.Samples, 1)}
		tree.add(n)
		t.addMetricNodes(tree, n, f.Sub)
	}
}

// metricFrame converts a frame. Despite its name, the offset is the base of the module in the crashes of older systems. In some trees,
// it is 1 less than the address tells.
func (t *crashText) metricFrame(f metricFrame) api.CrashFrame {
	const page, leastBase = 0x1000, 1 << 32
	base := f.Address - min(f.Address, f.Offset)
	switch {
	case f.UUID+f.Name == "" || f.Offset >= leastBase && (f.Offset > f.Address || f.Offset%page != 0):
		return api.CrashFrame{Module: -1, Offset: api.Hex(f.Address)}
	case f.Offset >= leastBase:
		base, f.Offset = f.Offset, base
	case base%page == 1:
		base, f.Offset = base-1, f.Offset+1
	}
	return api.CrashFrame{Module: t.moduleIndex(appleModule(f.Name, f.UUID), api.Hex(base), 0), Offset: api.Hex(f.Offset)}
}
