package profiler

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/fulltest"
)

// A fakeModule has the locations of a function.
type fakeModule struct {
	Module
	problem string
	at      func(offset uint64) addrmap.Location
}

func (m fakeModule) Found() bool     { return m.at != nil }
func (m fakeModule) Problem() string { return m.problem }

func (m fakeModule) Lookup(_ context.Context, offset uint64) (addrmap.Location, error) {
	return m.at(offset), nil
}

var modules = map[string]Module{
	"app.pdb": fakeModule{at: func(offset uint64) addrmap.Location {
		return map[uint64]addrmap.Location{
			0x1234: {
				Function: "net::send", Entry: 0x1220, Size: 0x80, File: `C:\src\net.cc`, Line: 16,
				Inlines: []addrmap.Inline{{Function: "net::pack", File: `C:\src\net.h`, Line: 5}, {Line: 7}, {}},
			},
			2: {Function: "a", Entry: 2, Size: 1, Folded: []string{"b", "c"}},
			3: {File: "start.S", Line: 9},
		}[offset]
	}},
	"numbers": fakeModule{at: func(offset uint64) addrmap.Location {
		return addrmap.Location{Function: fmt.Sprint("f", offset), Entry: offset}
	}},
	"broken": fakeModule{problem: "broken cannot be indexed"},
}

// answerTo returns the answer to a body, in batches of at most limit frames.
func answerTo(body string, limit int) (string, error) {
	r, err := parseRequest([]byte(body))
	if err != nil {
		return "", err
	}
	for _, m := range r.modules {
		m.symbols = modules[m.name]
	}
	var out strings.Builder
	err = (&answer{r, batch{limit: limit, room: maxBatchBytes}}).writeTo(context.Background(), &out)
	return strings.TrimSpace(out.String()), err
}

var answers = []struct{ body, want string }{
	{`{"jobs": []}`, `{"results":[]}`},
	{
		`{"stacks": [[[0, 1]]], "jobs": [{"stacks": [[[0, 2]]], "memoryMap": [], "st\u0061cks": [[]]}], "stacks": null}`,
		`{"results":[{"found_modules":{},"stacks":[[]]}]}`,
	},
	{"\uFEFF" + `{"memoryMap": [], "stacks": [], "version": 4}`, `{"results":[{"found_modules":{},"stacks":[]}]}`},
	{
		`{"jobs": [{"stacks": [[[0, 4660]]], "memoryMap": [["app.pdb", "ab1"]]}]}`,
		`{"results":[{"found_modules":{"app.pdb/ab1":true},"stacks":[[{"frame":0,"module":"app.pdb","module_offset":"0x1234",` +
			`"function":"net::send","function_offset":"0x14","function_size":"0x80","file":"C:\\src\\net.cc","line":16,` +
			`"inlines":[{"function":"net::pack","file":"C:\\src\\net.h","line":5},{"line":7},{}]}]]}]}`,
	},
	{
		"{\"memoryMap\": [[\"app.pdb\", \"1\"]], \"stacks\": [ [\r\n\t[ 0 , 2 ] ] , [], [[0,3],[0,18446744073709551615]]]}",
		`{"results":[{"found_modules":{"app.pdb/1":true},"stacks":[[{"frame":0,"module":"app.pdb","module_offset":"0x2",` +
			`"function":"a","function_offset":"0x0","function_size":"0x1","folded":["b","c"]}],[],` +
			`[{"frame":0,"module":"app.pdb","module_offset":"0x3","file":"start.S","line":9},` +
			`{"frame":1,"module":"app.pdb","module_offset":"0xffffffffffffffff"}]]}]}`,
	},
	{
		`{"memoryMap": [["", ""], ["app.pdb", "1"], ["broken", "2"], ["", ""]], "stacks": [[[-1, 5], [3, -1], [3, 0], [2, 1]]]}`,
		`{"results":[{"found_modules":{"/":false,"app.pdb/1":null,"broken/2":false},` +
			`"module_errors":{"broken/2":[{"name":"FileNotUsed","message":"broken cannot be indexed"}]},` +
			`"stacks":[[{"frame":0,"module":"<unknown>","module_offset":"0x5"},{"frame":1,"module":"","module_offset":"-0x1"},` +
			`{"frame":2,"module":"","module_offset":"0x0"},{"frame":3,"module":"broken","module_offset":"0x1"}]]}]}`,
	},
}

func TestAnswer(t *testing.T) {
	for _, tt := range answers {
		if got, err := answerTo(tt.body, 0); got != tt.want || err != nil {
			t.Errorf("answer to %s =\n%s, %v, want\n%s", tt.body, got, err, tt.want)
		}
	}
}

func TestMalformedRequests(t *testing.T) {
	const modules = `{"memoryMap": [["a", "1"]], "stacks": `
	var names, frames []string
	for i := range maxModules + 1 {
		names, frames = append(names, fmt.Sprintf(`["%d",""]`, i)), append(frames, fmt.Sprintf("[%d,0]", i))
	}
	for body, want := range map[string]string{
		``:                                   "expected a JSON object",
		`[]`:                                 "expected a JSON object",
		`{}`:                                 "the memoryMap and stacks fields are required",
		`{"jobs": {}}`:                       "jobs: expected a list",
		`{"jobs": [{"jobs": []}]}`:           "job 0: the memoryMap and stacks fields",
		`{"jobs": []} {}`:                    "text after",
		`{"jobs": [`:                         "EOF",
		`{"memoryMap": [[1]], "stacks": []}`: "module 0: expected two strings, [NAME, DEBUG_ID]",
		`{"jobs": [],}`:                      `found "}" at byte 12, expected a field name`,
		`{"jobs" []}`:                        "expected ':'",
		modules + `[[] []]}`:                 "expected ',' or ']'",
		modules + `[[[0, 1],]]}`:             "frame 1",
		modules + `[[[0 1]]]}`:               "frame 0",
		modules + `[[[0, 01]]]}`:             "frame 0",
		modules + `[[[0, 1`:                  "EOF",
		modules + `null}`:                    "stacks: expected a list",
		modules + `[1]}`:                     "stack 0: expected a list",
		modules + `[[], [[0, 1], [0]]]}`:     "stack 1, frame 1: expected two integers, [MODULE_INDEX, OFFSET]",
		modules + `[[[0, 1, 2]]]}`:           "frame 0",
		modules + `[[[0, 1.5]]]}`:            "frame 0",
		modules + `[[[0, -2]]]}`:             "frame 0",
		modules + `[[[0, "0x1"]]]}`:          "frame 0",
		modules + `[[[0, 1e30]]]}`:           "frame 0",
		modules + `[[[1, 1]]]}`:              "module index 1, but the memory map contains only 1 modules",
		modules + `[[[4294967296, 1]]]}`:     "module index",
		modules + `[[[0,` + "99999999999999999999" + `]]]}`: "frame 0",

		`{"jobs": [` + strings.Repeat(modules+"[]},", maxJobs) + `{}]}`:                                      "more than 1000 jobs",
		`{"memoryMap": [` + strings.Join(names, ",") + `], "stacks": [[` + strings.Join(frames, ",") + `]]}`: "more than 1000 modules",
	} {
		if _, err := parseRequest([]byte(body)); err == nil || !strings.Contains(errmsg.Line(err), want) {
			t.Errorf("parseRequest(%.80s) error = %v, want one with %q", body, err, want)
		}
	}
}

// TestBatches expects the frames in the order of the request, whatever the size of a batch is.
func TestBatches(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	for range fulltest.Rounds(10, 1000) {
		var jobs [3]struct {
			MemoryMap [][2]string `json:"memoryMap"`
			Stacks    [3][][2]int `json:"stacks"`
		}
		var want []string
		for j := range jobs {
			jobs[j].MemoryMap = [][2]string{{"numbers", fmt.Sprint(j)}, {"numbers", "0"}}
			for s := range jobs[j].Stacks {
				jobs[j].Stacks[s] = make([][2]int, rnd.IntN(6))
				for i := range jobs[j].Stacks[s] {
					offset := rnd.IntN(10)
					jobs[j].Stacks[s][i] = [2]int{rnd.IntN(2), offset}
					want = append(want, fmt.Sprintf("%d %d %d f%d", j, s, i, offset))
				}
			}
		}
		body, _ := json.Marshal(jobs)
		text, err := answerTo(`{"jobs":`+string(body)+`}`, 1+rnd.IntN(12))
		var parsed struct {
			Results []struct {
				Stacks [][]struct {
					Frame    int
					Function string
				}
			}
		}
		if err != nil || json.Unmarshal([]byte(text), &parsed) != nil {
			t.Fatalf("answer to %s = %s, %v", body, text, err)
		}
		var got []string
		for j, result := range parsed.Results {
			for s, stack := range result.Stacks {
				for _, f := range stack {
					got = append(got, fmt.Sprintf("%d %d %d %s", j, s, f.Frame, f.Function))
				}
			}
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("frames of %s = %q, want %q", body, got, want)
		}
	}
}

// TestRoomOfBatch expects that a batch exceeds the reserved memory by one frame at most.
func TestRoomOfBatch(t *testing.T) {
	r, err := parseRequest([]byte(`{"memoryMap": [["numbers", "1"]], "stacks": [[[0,1], [0,2], [0,3], [0,4], [0,5]]]}`))
	if err != nil {
		t.Fatal(err)
	}
	r.modules[0].symbols = modules["numbers"]
	for room, want := range map[int]int{0: 1, 150: 2, 1000: 5} {
		b := batch{room: room}
		if err := b.fill(t.Context(), r, 0); err != nil || b.end != want {
			t.Errorf("batch with room for %d bytes has %d frames, %v, want %d", room, b.end, err, want)
		}
	}
}

func FuzzRequest(f *testing.F) {
	for _, tt := range answers {
		f.Add(tt.body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		got, err := answerTo(body, 2)
		if err == nil && !json.Valid([]byte(got)) {
			t.Errorf("answer to %q = %q, want JSON", body, got)
		}
		if err == nil && !json.Valid([]byte(strings.TrimPrefix(body, "\uFEFF"))) {
			t.Errorf("answer to %q = %q, want an error because the body is not JSON", body, got)
		}
	})
}

func TestAllPlain(t *testing.T) {
	for c := range uint64(256) {
		for shift := 0; shift < 64; shift += 8 {
			if x := 0x7f5d5b23_21207e61&^(0xff<<shift) | c<<shift; allPlain(x) != plain[c] {
				t.Errorf("allPlain(%#x) = %v, want %v", x, !plain[c], plain[c])
			}
		}
	}
}

func FuzzString(f *testing.F) {
	for _, s := range []string{"", `\\server\a b\`, "operator\"\"_x<T>", "a\\\x00\n\x7f", "Gr\xfc\xdfe.c", "größe\\\u2028"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		var got, want string
		encoded, _ := json.Marshal(s)
		json.Unmarshal(encoded, &want)
		if b := appendString(nil, s); json.Unmarshal(b, &got) != nil || got != want || !bytes.Equal(b, bytes.ToValidUTF8(b, nil)) {
			t.Errorf("appendString(%q) = %q, want the same text as %s", s, b, encoded)
		}
	})
}
