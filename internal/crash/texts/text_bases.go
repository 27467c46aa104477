package texts

import (
	"cmp"
	"fmt"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
)

// Game engines print the address of a frame with the name of its module, and the base of the module elsewhere, if at all. This file
// joins the two by the name, because some versions print only the lower 32 bits of a base.

// A baseTable has the bases that a text has listed, and the frames that need one.
type baseTable struct {
	text   *crashText
	advice string                   // how to get the bases
	images map[string][]listedImage // by stemOf, in the order of the text
	listed int
	frames []namedFrame
}

type listedImage struct {
	path       string
	base, size api.Hex // size is 0 if the text does not tell
	order      int
}

// A namedFrame is a frame whose offset is still an address.
type namedFrame struct {
	frameAt
	line string
}

// maxListings bounds the bases of one name. A log has several if it covers several processes.
const maxListings = 64

func newBaseTable(t *crashText, advice string) *baseTable {
	b := &baseTable{text: t, advice: advice, images: map[string][]listedImage{}}
	t.atEnd = append(t.atEnd, b.place)
	return b
}

func stemOf(path string) string {
	stem, _ := symid.CutImageExtension(strings.ToLower(symid.BaseName(path)))
	return stem
}

func (b *baseTable) list(path string, base, size api.Hex) {
	stem := stemOf(path)
	known := b.images[stem]
	if n := len(known); n < maxListings && b.listed < api.MaxCrashFrames && (n == 0 || known[n-1].base != base) {
		b.images[stem] = append(known, listedImage{path, base, size, b.listed})
		b.listed++
	}
}

// want looks for the base of the last frame after the last line. If the text has none, the line stays as it is, unless the frame has a
// function.
func (b *baseTable) want(name, line string) {
	t := b.text
	frame := len(t.lastThread().Frames) - 1
	b.frames = append(b.frames, namedFrame{frameAt{t.last().thread, frame, t.lastThread().Frames[frame].Offset, name, b.listed}, line})
}

func (b *baseTable) place() {
	t := b.text
	for _, at := range b.frames {
		f := &t.crash.Threads[at.thread].Frames[at.frame]
		image, offset, found := b.find(at.frameAt)
		switch {
		case found:
			m := loaded.Module{Name: symid.BaseName(image.path), Path: image.path, Vendor: loaded.IsVendorModule(image.path)}
			f.Module, f.Offset = t.moduleIndex(m, at.address-offset, image.size), offset
			continue
		case f.Function == "":
			*f = api.CrashFrame{Module: -1, Text: api.Shorten(at.line)}
		}
		if !loaded.IsVendorModule(at.name) {
			t.lacks(fmt.Sprintf("the input does not include the base address of %.100s", at.name), b.advice)
		}
	}
	if len(b.frames) > 0 {
		t.lack = cmp.Or(t.lack, errmsg.New(nil, remedy.Say("%s", b.advice), "the input does not include base addresses"))
	}
}

// find returns the image that has a frame: the last one that the text lists before the frame, or else the first one after it.
func (b *baseTable) find(at frameAt) (image listedImage, offset api.Hex, found bool) {
	const largest = 1 << 31 // bytes of an image
	for _, i := range b.images[stemOf(at.name)] {
		distance := at.address - i.base
		if i.base < 1<<32 {
			distance %= 1 << 32
		}
		if distance < cmp.Or(i.size, largest) && distance <= at.address && (!found || i.order < at.listed) {
			image, offset, found = i, distance, true
		}
	}
	return image, offset, found
}
