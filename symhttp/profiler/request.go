package profiler

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
)

// Limits of a request to symbolicate.
const (
	maxBody    = 32 << 20 // bytes
	maxFrames  = 1_000_000
	maxStacks  = maxFrames
	maxJobs    = 1000
	maxName    = 4096    // bytes of the name and the id of a module
	maxListed  = 100_000 // modules in all memory maps
	maxModules = 1000    // different ones that frames refer to; each needs open files
)

// A request is the parsed body of POST /symbolicate/v5.
type request struct {
	jobs    []job
	frames  []frame   // of all stacks of all jobs
	ends    []int32   // for each stack, the index in frames after its last frame
	modules []*module // that frames refer to; jobs share them
	byID    map[moduleID]int32
	listed  int
}

// memoryBytes estimates the memory of a request whose modules are open.
func (r *request) memoryBytes() int {
	const ofFrame, ofStack, ofListed, ofOpen = 16, 4, 128, 4 << 10
	n := ofFrame*cap(r.frames) + ofStack*cap(r.ends) + ofOpen*len(r.modules)
	for _, j := range r.jobs {
		for _, m := range j.memoryMap {
			n += ofListed + len(m.name) + len(m.id)
		}
	}
	return n
}

// A job has stacks that share a list of modules.
type job struct {
	memoryMap []moduleID
	used      map[moduleID]*module // those that its frames refer to
	stacks    int
}

// A moduleID has the name of a debug file and its debug id, as the client has sent them.
type moduleID struct{ name, id string }

// A module is one that a frame refers to.
type module struct {
	moduleID
	symbols Module // nil if it is not open
}

func (m *module) found() bool { return m.symbols != nil && m.symbols.Found() }

// A frame is an offset in a module.
type frame struct {
	offset uint64
	module int32 // index in request.modules, or unknown; while its job is parsed, in the memory map
	known  bool  // the offset is not -1
}

// unknown is the module index or the offset of a frame for which the client knows none.
const unknown = -1

// parseRequest parses a list of jobs, or one job. It reads the body piece by piece, so that the limits also bound the memory.
func parseRequest(body []byte) (*request, error) {
	frames := min(bytes.Count(body, []byte("[")), len(body)/len("[0,0],"), maxFrames)
	r := &request{frames: make([]frame, 0, frames), byID: map[moduleID]int32{}}
	s := &scanner{text: bytes.TrimPrefix(body, []byte("\uFEFF"))}
	err := r.parseJob(s, func() error {
		return s.eachElement("jobs", func(int) error {
			n := len(r.jobs)
			if n == maxJobs {
				return fmt.Errorf("more than %d jobs", maxJobs)
			}
			if err := r.parseJob(s, nil); err != nil {
				return fmt.Errorf("job %d: %w", n, err)
			}
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	if !s.ended() {
		return nil, errors.New("unexpected text after the JSON object")
	}
	return r, nil
}

// parseJob parses an object, and adds its job. If the object may have the field jobs instead, it calls jobs for the value.
func (r *request) parseJob(s *scanner, jobs func() error) error {
	var j job
	var hasStacks, hasJobs bool
	firstStack, firstFrame := len(r.ends), len(r.frames)
	dropStacks := func() { // a later field replaces them
		if hasStacks {
			r.ends, r.frames, hasStacks = r.ends[:firstStack], r.frames[:firstFrame], false
		}
	}
	err := s.eachField(func(name string) error {
		switch {
		case name == "memoryMap":
			return r.parseMemoryMap(s, &j)
		case name == "stacks" && !hasJobs:
			dropStacks()
			hasStacks = true
			return s.eachElement(name, func(stack int) error { return r.parseStack(s, stack) })
		case name == "jobs" && jobs != nil:
			dropStacks()
			hasJobs = true
			return jobs()
		}
		return s.decode(new(json.RawMessage))
	})
	switch {
	case err != nil || hasJobs:
		return err
	case j.memoryMap == nil || !hasStacks:
		return errors.New("the memoryMap and stacks fields are required")
	}
	j.stacks = len(r.ends) - firstStack
	err = r.linkFrames(&j, r.frames[firstFrame:])
	r.jobs = append(r.jobs, j)
	return err
}

func (r *request) parseMemoryMap(s *scanner, j *job) error {
	j.memoryMap = []moduleID{}
	return s.eachElement("memoryMap", func(i int) error {
		if r.listed++; r.listed > maxListed {
			return fmt.Errorf("more than %d modules in the memory maps", maxListed)
		}
		var pair [2]string
		if err := s.decode(&pair); err != nil {
			return fmt.Errorf("module %d: expected two strings, [NAME, DEBUG_ID]: %w", i, err)
		}
		if n := len(pair[0]) + len(pair[1]); n > maxName {
			return fmt.Errorf("module %d: the name and ID are too long: %d bytes, the limit is %d", i, n, maxName)
		}
		j.memoryMap = append(j.memoryMap, moduleID{pair[0], pair[1]})
		return nil
	})
}

// parseStack adds the stack with a number in its job.
func (r *request) parseStack(s *scanner, stack int) error {
	if len(r.ends) == maxStacks {
		return fmt.Errorf("more than %d stacks", maxStacks)
	}
	if !s.skip('[') {
		return fmt.Errorf("stack %d: expected a list of frames", stack)
	}
	err := s.until(']', func(i int) error {
		f, ok := parseFrame(s)
		switch {
		case !ok && s.ended():
			return io.ErrUnexpectedEOF
		case !ok:
			return fmt.Errorf("stack %d, frame %d: expected two integers, [MODULE_INDEX, OFFSET], each -1 or greater", stack, i)
		case len(r.frames) == maxFrames:
			return fmt.Errorf("more than %d frames", maxFrames)
		}
		r.frames = append(r.frames, f)
		return nil
	})
	r.ends = append(r.ends, int32(len(r.frames)))
	return err
}

func parseFrame(s *scanner) (f frame, ok bool) {
	if !s.skip('[') {
		return f, false
	}
	index, hasModule, ok := s.number()
	if !ok || !s.skip(',') {
		return f, false
	}
	if f.module = unknown; hasModule {
		f.module = int32(min(index, math.MaxInt32))
	}
	f.offset, f.known, ok = s.number()
	return f, ok && s.skip(']')
}

// linkFrames replaces the indexes in the memory map of a job by indexes in r.modules.
func (r *request) linkFrames(j *job, frames []frame) error {
	j.used = map[moduleID]*module{}
	linked := make([]int32, len(j.memoryMap)) // the new index plus 1
	for i := range frames {
		listed := frames[i].module
		if listed == unknown {
			continue
		}
		if int(listed) >= len(linked) {
			return fmt.Errorf("a frame refers to module index %d, but the memory map contains only %d modules", listed, len(linked))
		}
		if linked[listed] == 0 {
			id := j.memoryMap[listed]
			n, ok := r.byID[id]
			if !ok {
				if len(r.modules) == maxModules {
					return fmt.Errorf("the frames refer to more than %d modules", maxModules)
				}
				n = int32(len(r.modules))
				r.byID[id], r.modules = n, append(r.modules, &module{moduleID: id})
			}
			linked[listed], j.used[id] = n+1, r.modules[n]
		}
		frames[i].module = linked[listed] - 1
	}
	return nil
}
