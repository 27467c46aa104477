//go:build linux

package crashes

import (
	"fmt"
	"slices"
	"strings"
)

// An Answer is the stack that a measured tool has found.
type Answer struct {
	Frames  []Frame
	Notice  bool // it says that frames may be missing
	Certain bool
}

// A Score counts frames and stacks. The scores of single stacks add up.
type Score struct {
	Stacks   int // those in which the judge is right about at least one frame of the generated source
	Exact    int // stacks that have exactly the right frames, with or without marks
	ExactOwn int // stacks that have all frames of the generated source, and no wrong frame in the modules of the program
	Certain  int // stacks that the tool calls certain

	Frames      int // those that the judge gets right
	Found       int // frames that the tool finds, too
	FoundMarked int
	NoLine      int // found frames for which only the judge has a line

	UnmarkedWrong int // frames
	UnnoticedCuts int // stacks that end early without a notice, or lack frames in front of a frame without a mark

	LeftOutStacks int // the route still shows wrong frames and cuts in them
	LeftOutCalls  int // functions of routes that the dump has lost, or that the judge gets wrong
}

// Add adds the counts of other.
func (s *Score) Add(other Score) {
	s.Stacks += other.Stacks
	s.Exact += other.Exact
	s.ExactOwn += other.ExactOwn
	s.Certain += other.Certain
	s.Frames += other.Frames
	s.Found += other.Found
	s.FoundMarked += other.FoundMarked
	s.NoLine += other.NoLine
	s.UnmarkedWrong += other.UnmarkedWrong
	s.UnnoticedCuts += other.UnnoticedCuts
	s.LeftOutStacks += other.LeftOutStacks
	s.LeftOutCalls += other.LeftOutCalls
}

// Score compares an answer with the stack. It also returns both side by side, for people.
func (s Stack) Score(a Answer) (Score, string) {
	want, rest := s.confirmed()
	c := comparison{exact: true, exactOwn: true}
	c.Frames, c.LeftOutCalls = len(want), required(rest)
	rows := align(want, withoutStandIns(a.Frames))
	judged := len(rows)
	if rest != nil {
		for judged > 0 && rows[judged-1].want == nil {
			judged--
		}
	}
	for _, r := range rows[:judged] {
		c.addJudged(r)
	}
	if rest != nil {
		c.addUnjudged(rows[judged:], rest)
	}
	if c.gap && !a.Notice {
		c.cut = true
		c.print("CUT", row{})
	}
	c.UnnoticedCuts = count(c.cut)
	if c.LeftOutStacks = count(len(want) == 0); len(want) > 0 {
		c.Stacks, c.Exact, c.ExactOwn, c.Certain = 1, count(c.exact), count(c.exactOwn), count(a.Certain)
	}
	return c.Score, c.text.String()
}

func count(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

// confirmed returns the frames of the judge as far as they agree with the route. If they do not reach its end, rest has the
// remaining functions of the route.
func (s Stack) confirmed() (frames []Frame, rest []string) {
	rest = s.Route
	for i, f := range s.Judge {
		after, agrees := consume(rest, f.Places)
		if !agrees {
			break
		}
		if rest = after; len(f.Places) > 0 {
			frames = s.Judge[:i+1]
		}
		if i == len(s.Judge)-1 && len(rest) == 0 && !s.Cut {
			return s.Judge, nil
		}
	}
	return frames, append([]string{}, rest...)
}

// consume removes the functions of places from the start of a route. It reports false if the route has other functions there.
func consume(route []string, places []Place) ([]string, bool) {
	for _, p := range places {
		for len(route) > 0 && strings.HasSuffix(route[0], optional) && nameOf(route[0]) != p.Function {
			route = route[1:]
		}
		switch {
		case len(route) == 0 || nameOf(route[0]) != p.Function:
			return nil, false
		case strings.Contains(route[0], repeated):
			route = append([]string{p.Function + repeated + optional}, route[1:]...)
		default:
			route = removeCall(route)
		}
	}
	return route, true
}

// removeCall removes the first function of a route. If that is optional, the frame may also belong to the next required call
// of the same function, which then becomes optional.
func removeCall(route []string) []string {
	rest := slices.Clone(route[1:])
	next := slices.IndexFunc(rest, func(name string) bool { return !strings.HasSuffix(name, optional) })
	if next >= 0 && route[0] == rest[next]+optional {
		rest[next] = route[0]
	}
	return rest
}

func nameOf(entry string) string { return strings.TrimRight(entry, optional+repeated) }

func required(route []string) (n int) {
	for _, name := range route {
		n += count(!strings.HasSuffix(name, optional))
	}
	return n
}

// A comparison scores one stack, from its innermost frame on.
type comparison struct {
	Score
	exact, exactOwn bool
	gap             bool // frames are missing since the last right frame
	cut             bool
	text            strings.Builder
}

func (c *comparison) addJudged(r row) {
	switch {
	case r.got == nil:
		c.exact, c.exactOwn, c.gap = false, c.exactOwn && len(r.want.Places) == 0, true
		c.print("missing", r)
	case r.want == nil:
		c.exact, c.exactOwn = false, c.exactOwn && !isOwnModule(r.got.Module)
		c.addWrong(r)
	case c.gap && r.got.Mark == "":
		c.Found, c.gap, c.cut = c.Found+1, false, true
		c.print("GAP", r)
	default:
		c.Found, c.FoundMarked, c.gap = c.Found+1, c.FoundMarked+count(r.got.Mark != ""), false
		c.NoLine += count(!slices.Equal(r.want.Places, r.got.Places))
		c.print("", r)
	}
}

func isOwnModule(name string) bool { return strings.HasPrefix(strings.TrimPrefix(name, "lib"), "app") }

func (c *comparison) addWrong(r row) {
	if r.got.Mark != "" {
		c.print("wrong", r)
		return
	}
	c.UnmarkedWrong++
	c.print("WRONG", r)
}

// addUnjudged checks the frames behind the last confirmed frame against the rest of the route. They do not count for exactness.
func (c *comparison) addUnjudged(rows []row, rest []string) {
	doubt := false // there is a mark since the last frame of the route
	for _, r := range rows {
		doubt = doubt || r.got.Mark != ""
		after, skipped, found := search(rest, r.got.Places)
		switch {
		case !found || r.got.Module == "" && c.text.Len() > 0: // only the first frame may be outside all modules
			c.addWrong(r)
			continue
		case skipped && !doubt:
			c.cut = true
			c.print("GAP", r)
		default:
			c.print("unjudged", r)
		}
		if r.got.Mark != "" { // a guess must not use up the route, because the right frames may follow
			rest = append(allOptional(rest[:len(rest)-len(after)]), after...)
		} else if len(r.got.Places) > 0 {
			rest, doubt = after, false
		}
	}
	// If the stack reaches the entry point, the missing frames are in its middle, and a mark announces them.
	c.gap = required(rest) > 0 && (!doubt || rows[len(rows)-1].got.Function != "_start")
}

func allOptional(route []string) (names []string) {
	for _, name := range route {
		names = append(names, strings.TrimSuffix(name, optional)+optional)
	}
	return names
}

// search consumes places at the first position in the route that has them.
func search(route []string, places []Place) (rest []string, skipped, found bool) {
	for i := range len(route) + 1 {
		if rest, found = consume(route[i:], places); found {
			return rest, i > 0, true
		}
	}
	return route, false, false
}

func (c *comparison) print(verdict string, r row) {
	fmt.Fprintf(&c.text, "%-8s %-60.60s | %s\n", verdict, r.want.describe(), r.got.describe())
}

func (f *Frame) describe() string {
	if f == nil {
		return ""
	}
	name := f.Function
	if len(f.Places) > 0 {
		name = fmt.Sprint(f.Places)
	}
	return strings.Join(strings.Fields(fmt.Sprintf("%x %s %.50s %s", f.Address, f.Module, name, f.Mark)), " ")
}

// A row has a right frame, or only a missing frame, or only a wrong frame.
type row struct{ want, got *Frame }

// samePlace accepts a place without a line, because LLVM gives merged calls the line 0, for which gdb shows an earlier line.
func samePlace(want, got Place) bool {
	return want.Function == got.Function && (want.Line == got.Line || got.Line == 0)
}

// align pairs as many equal frames as possible. If a frame of the answer occurs twice, it prefers the frame without a mark.
func align(want, got []Frame) (rows []row) {
	weight := func(i, j int) int {
		if want[i].Address != got[j].Address || !slices.EqualFunc(want[i].Places, got[j].Places, samePlace) {
			return -1
		}
		return len(got) + 1 + count(got[j].Mark == "")
	}
	best := make([][]int, len(want)+1) // for want[i:] and got[j:]
	for i := len(want); i >= 0; i-- {
		best[i] = make([]int, len(got)+1)
		for j := len(got) - 1; j >= 0 && i < len(want); j-- {
			best[i][j] = max(best[i+1][j], best[i][j+1], best[i+1][j+1]+weight(i, j))
		}
	}
	for i, j := 0, 0; i < len(want) || j < len(got); {
		switch {
		case i < len(want) && j < len(got) && best[i][j] == best[i+1][j+1]+weight(i, j):
			rows, i, j = append(rows, row{&want[i], &got[j]}), i+1, j+1
		case i < len(want) && best[i][j] == best[i+1][j]:
			rows, i = append(rows, row{want: &want[i]}), i+1
		default:
			rows, j = append(rows, row{got: &got[j]}), j+1
		}
	}
	return rows
}
