package render

import (
	"path"
	"slices"
	"strings"

	"symkeep/internal/api"
)

// A GapEntry combines the gaps that affect the same binaries in the same way on different platforms.
type GapEntry struct {
	api.ReleaseGap // Files, Text, Next and Advice cover all the gaps. Package is set only if they share it
	Platforms      []string
	Gaps           []api.ReleaseGap
}

// A gapKey contains what gaps must have in common to be combined.
type gapKey struct {
	kind            api.GapKind
	isNew, ignored  bool
	accepted, after string
	binaries        string
	text, next      string // compared as a whole, never parsed
	variant         int    // separates gaps on one platform that differ only in their text
}

// GapEntries groups gaps for display, preserving their order.
func GapEntries(gaps []api.ReleaseGap) []GapEntry {
	type platformKey struct {
		gapKey
		platform string
	}
	variants := map[platformKey][]string{}
	groups := map[gapKey][]api.ReleaseGap{}
	var order []gapKey
	for _, g := range gaps {
		key := newGapKey(g)
		onPlatform := platformKey{key, g.Platform}
		if !slices.Contains(variants[onPlatform], g.Text) {
			variants[onPlatform] = append(variants[onPlatform], g.Text)
		}
		key.variant = slices.Index(variants[onPlatform], g.Text)
		if groups[key] == nil {
			order = append(order, key)
		}
		groups[key] = append(groups[key], g)
	}
	var entries []GapEntry
	for _, key := range order {
		entries = append(entries, newGapEntry(groups[key]))
	}
	return entries
}

func newGapKey(g api.ReleaseGap) gapKey {
	key := gapKey{kind: g.Kind, isNew: g.New, ignored: g.Ignored, accepted: g.Accepted, after: g.After}
	if !g.Ignored { // for ignored gaps, it does not matter which file belongs to which platform
		key.binaries = portableNames(g.Files)
	}
	// Gaps in line information mention a file type or a percentage, so their text varies by platform. For other gaps, the text
	// may be all that distinguishes two problems.
	aboutLines := g.Kind == api.GapNoLines || g.Kind == api.GapFewerLines
	if !aboutLines || g.Platform == "" {
		key.text, key.next = g.Text, g.Next
	}
	return key
}

// portableNames identifies a set of binaries regardless of platform: libpay-2.3.so, pay.dll and pay.linux-x64.node all become pay.
func portableNames(files []string) string {
	var names []string
	for _, file := range files {
		name, _, _ := strings.Cut(strings.ToLower(path.Base(file)), ".")
		name = strings.TrimPrefix(name, "lib")
		names = append(names, strings.TrimRight(name, "-_0123456789"))
	}
	slices.Sort(names)
	return strings.Join(names, "/")
}

// newGapEntry combines a non-empty group of gaps.
func newGapEntry(gaps []api.ReleaseGap) GapEntry {
	e := GapEntry{ReleaseGap: gaps[0], Gaps: gaps}
	var files []string
	for _, g := range gaps {
		files = append(files, g.Files...)
		if g.Platform != "" && !slices.Contains(e.Platforms, g.Platform) {
			e.Platforms = append(e.Platforms, g.Platform)
		}
		if g.Package != e.Package {
			e.Package = ""
		}
	}
	slices.Sort(files)
	e.Files = slices.Compact(files)
	e.Text = joinByPlatform(gaps, func(g api.ReleaseGap) string { return g.Text })
	e.Next = joinByPlatform(gaps, func(g api.ReleaseGap) string { return g.Next })
	e.Advice.Text = e.Next
	e.Advice.OnPage = joinByPlatform(gaps, func(g api.ReleaseGap) string { return bothForms(g.Next, g.Advice).Page() })
	return e
}

// joinByPlatform returns the text that all gaps share. If their texts differ, it returns each one, prefixed with its platforms.
func joinByPlatform(gaps []api.ReleaseGap, textOf func(api.ReleaseGap) string) string {
	var texts []string
	platforms := map[string][]string{}
	for _, g := range gaps {
		text := textOf(g)
		if platforms[text] == nil {
			texts = append(texts, text)
		}
		if !slices.Contains(platforms[text], g.Platform) {
			platforms[text] = append(platforms[text], g.Platform)
		}
	}
	if len(texts) == 1 {
		return texts[0]
	}
	var parts []string
	for _, text := range texts {
		if text != "" {
			parts = append(parts, strings.Join(platforms[text], ", ")+": "+text)
		}
	}
	return strings.Join(parts, " ")
}
