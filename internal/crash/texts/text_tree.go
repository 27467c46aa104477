package texts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/sys/lazyre"
)

// Apple's tools merge the samples of a thread into a tree. This file turns its paths into stacks.

// A callNode is a frame of a call tree. Its parent is its caller.
type callNode struct {
	parent   *callNode
	frame    api.CrashFrame
	samples  uint64   // in it and in its callees
	own      uint64   // samples that are in no callee
	callees  bool     // it has some
	unread   []string // lines between its caller and it
	open     bool     // its callees may be missing from the text
	notWhole string   // why the stacks through it are not whole
}

// A callTree has the samples of a thread.
type callTree struct {
	name  string
	id    uint64
	nodes []*callNode // callers first
}

// maxPaths bounds the stacks of one tree. A busy thread has hundreds, most of them with one sample.
const maxPaths = 10

// add adds a node whose parent is nil or in the tree.
func (c *callTree) add(n *callNode) {
	n.own = n.samples
	if p := n.parent; p != nil {
		p.own, p.callees = p.own-min(p.own, n.samples), true
	}
	c.nodes = append(c.nodes, n)
}

// addTree adds the paths with the most samples as stacks.
func (t *crashText) addTree(c *callTree) {
	var total uint64
	var tops []*callNode
	for _, n := range c.nodes {
		if total += n.own; n.own > 0 || !n.callees {
			tops = append(tops, n)
		}
	}
	slices.SortStableFunc(tops, func(a, b *callNode) int { return cmp.Compare(b.own, a.own) })
	if len(tops) > maxPaths {
		tops = tops[:maxPaths]
		t.note(fmt.Sprintf("only the %d most frequently sampled stacks of each thread are shown", maxPaths))
	}
	for _, top := range tops {
		if t.tooLarge() != nil {
			return
		}
		t.start(fmt.Sprintf("%s, %d of %d samples", c.name, top.own, total), c.id)
		t.addPath(top)
	}
}

// addPath adds the stack that ends at a node.
func (t *crashText) addPath(top *callNode) {
	for n := top; n != nil; n = n.parent {
		switch {
		case n == top && (n.open || n.callees):
			t.addAs(likelyExact, noNumber, n.frame)
		default:
			t.add(noNumber, n.frame)
		}
		for _, line := range slices.Backward(n.unread) {
			t.append(api.CrashFrame{Module: -1, Text: api.Shorten(line)})
		}
		if n.notWhole != "" {
			t.cutOff(n.notWhole)
		}
	}
}

// appleSystemName matches the libraries of Apple's systems that most stacks have.
var appleSystemName = lazyre.New(`^(?:dyld|lib(?:system_\w+|dispatch|dyld|objc\.A|xpc|c\+\+(?:abi|\.1)|swift\w+|sqlite3|z\.1|network)\.dylib|` +
	`Core(?:Foundation|Data|Graphics|Text|Audio|Media|Motion|Video|AutoLayout|Services)|Foundation|CFNetwork|UIKit(?:Core)?|UIFoundation|AppKit|HIToolbox|SkyLight|` +
	`SwiftUI(?:Core)?|AttributeGraph|Combine|QuartzCore|GraphicsServices|(?:Front|Base)?Board(?:Services)?|UpdateCycle|JavaScriptCore|Web(?:Kit|Core)|Metal|IOKit|Security|` +
	`AudioToolbox(?:Core)?|AudioSession|AVFAudio|AVFoundation|caulk)$`)

// appleModule returns the module of which a text has only the name, the UUID, or both.
func appleModule(name, uuid string) loaded.Module {
	m := loaded.Module{Name: name}
	if uuid != "" {
		m = loaded.AppleModules([]loaded.AppleImage{{Name: cmp.Or(name, strings.ToUpper(uuid)), UUID: uuid}})[0]
	}
	m.Vendor = appleSystemName().MatchString(name)
	return m
}
