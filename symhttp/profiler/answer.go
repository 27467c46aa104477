package profiler

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"slices"
	"strconv"
)

// Limits of the frames that are looked up together.
const (
	maxBatchFrames = 1 << 12 // so that their text fits into the cache of the processor
	maxBatchBytes  = 4 << 20
	usualFrame     = 512 // bytes
)

// An answer writes the JSON for a request whose modules are open.
type answer struct {
	*request
	batch batch
}

// writeTo writes the whole answer, and looks up the frames that are not in the batch yet.
func (a *answer) writeTo(ctx context.Context, out io.Writer) error {
	w := bufio.NewWriterSize(out, min(4096+len(a.frames)*usualFrame, 256<<10))
	io.WriteString(w, `{"results":[`)
	ends, next := a.ends, 0
	for i, j := range a.jobs {
		w.Write(j.appendModules(append(separator(w, i), '{')))
		io.WriteString(w, `,"stacks":[`)
		for k, end := range ends[:j.stacks] {
			w.Write(append(separator(w, k), '['))
			if err := a.writeFrames(ctx, w, next, int(end)); err != nil {
				return err
			}
			io.WriteString(w, "]")
			next = int(end)
		}
		io.WriteString(w, "]}")
		ends = ends[j.stacks:]
	}
	io.WriteString(w, "]}\n")
	return w.Flush()
}

// writeFrames writes the frames of one stack.
func (a *answer) writeFrames(ctx context.Context, w *bufio.Writer, first, end int) error {
	for i := first; i < end; i++ {
		if i == a.batch.end {
			if err := a.batch.fill(ctx, a.request, i); err != nil {
				return err
			}
		}
		w.Write(strconv.AppendInt(append(separator(w, i-first), `{"frame":`...), int64(i-first), 10))
		if _, err := w.Write(a.batch.frame(i)); err != nil {
			return err
		}
	}
	return nil
}

// separator returns the free buffer of w, with a comma unless i is the first element of its list.
func separator(w *bufio.Writer, i int) []byte {
	if i == 0 {
		return w.AvailableBuffer()
	}
	return append(w.AvailableBuffer(), ',')
}

// appendModules appends the field found_modules, and the field module_errors of samply if a file of a module cannot be used.
func (j job) appendModules(b []byte) []byte {
	var problems []byte
	b = append(b, `"found_modules":{`...)
	seen := map[moduleID]bool{}
	for _, id := range j.memoryMap {
		if seen[id] {
			continue
		}
		seen[id] = true
		key := id.name + "/" + id.id
		b = append(appendString(b, key), ':')
		m := j.used[id]
		if m == nil {
			b = append(b, "null,"...)
			continue
		}
		b = append(strconv.AppendBool(b, m.found()), ',')
		if m.symbols != nil && m.symbols.Problem() != "" {
			problems = append(appendString(problems, key), `:[{"name":"FileNotUsed","message":`...)
			problems = append(appendString(problems, m.symbols.Problem()), "}],"...)
		}
	}
	if b = closeList(b, '}'); problems != nil {
		b = closeList(append(append(b, `,"module_errors":{`...), problems...), '}')
	}
	return b
}

// A batch has the JSON of consecutive frames, without their numbers. It looks the frames up in the order of their offsets, so that an
// index unpacks each page once.
type batch struct {
	first, end int // indexes in request.frames
	limit      int // of frames; 0 means maxBatchFrames
	room       int // bytes of text that the request has reserved
	sorted     []numberedFrame
	spans      []span // in text, by frame
	text       []byte
}

type numberedFrame struct {
	frame
	no int32
}

type span struct{ from, to uint32 }

// frame returns the JSON of a frame from the comma after its number on.
func (b *batch) frame(i int) []byte {
	s := b.spans[i-b.first]
	return b.text[s.from:s.to]
}

// bytes returns the size of all frames. Equal frames share their text, so it may exceed the memory of the batch.
func (b *batch) bytes() (n int) {
	for _, s := range b.spans {
		n += int(s.to - s.from)
	}
	return n
}

// fill replaces the batch by one that begins at a frame.
func (b *batch) fill(ctx context.Context, r *request, first int) error {
	for b.limit = cmp.Or(b.limit, maxBatchFrames); ; b.limit = (b.end - b.first) / 2 {
		b.first, b.end = first, min(first+b.limit, len(r.frames))
		if fits, err := b.encode(ctx, r); fits || err != nil {
			return err
		}
	}
}

// encode looks up and encodes the frames of the batch. It gives up if they need too much memory, but one frame always fits.
func (b *batch) encode(ctx context.Context, r *request) (fits bool, err error) {
	frames := r.frames[b.first:b.end]
	b.sorted = slices.Grow(b.sorted[:0], len(frames))
	for i, f := range frames {
		b.sorted = append(b.sorted, numberedFrame{f, int32(i)})
	}
	slices.SortFunc(b.sorted, func(x, y numberedFrame) int {
		if x.module != y.module {
			return cmp.Compare(x.module, y.module)
		}
		return cmp.Compare(x.offset, y.offset)
	})
	b.spans, b.text = slices.Grow(b.spans[:0], len(frames))[:len(frames)], slices.Grow(b.text[:0], len(frames)*usualFrame)
	var last span
	for i, f := range b.sorted {
		if i == 0 || f.frame != b.sorted[i-1].frame {
			if last.from = uint32(len(b.text)); len(b.text) > b.room {
				return false, nil
			}
			if b.text, err = r.appendFrame(ctx, b.text, f.frame); err != nil {
				return false, err
			}
			last.to = uint32(len(b.text))
		}
		b.spans[f.no] = last
	}
	return true, nil
}
