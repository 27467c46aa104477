package signature

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"symkeep/internal/api"
)

// crashOf returns the answer for an abort. A bar separates threads, which have the words of stacksOf. A function may end with @ and its
// line. The words in front of a semicolon set the version, the file and the cause.
func crashOf(rules *Rules, text string) (file string, s *api.Stacks) {
	s = stacksOf(abort, "")
	s.Threads, s.Signature = nil, api.Signature{}
	if settings, rest, ok := strings.Cut(text, ";"); ok {
		cause := &s.Info.Cause
		fields := map[string]*string{"version": &s.Build.Version, "file": &file, "signal": &s.Info.Type, "kind": (*string)(&cause.Kind), "type": &cause.Exception, "message": &cause.Message}
		for setting := range strings.FieldsSeq(settings) {
			name, value, _ := strings.Cut(setting, "=")
			*fields[name] = value
		}
		text = rest
	}
	crash := api.Crash{Info: s.Info, Modules: []api.CrashModule{{Name: "app"}, {Name: "libc.so.6"}}}
	for words := range strings.SplitSeq(text, "|") {
		stack := stacksOf(abort, words).Threads[0]
		for i := range stack.Frames {
			if name, digits, ok := strings.Cut(stack.Frames[i].Function, "@"); ok {
				line, _ := strconv.Atoi(digits)
				stack.Frames[i].Place = api.Place{Function: name, File: `C:\Src\Base\a.c`, Line: uint32(line)}
			}
		}
		s.Threads, crash.Threads = append(s.Threads, stack), append(crash.Threads, api.CrashThread{Registers: map[string]api.Hex{"rsp": 1 << 40}})
	}
	s.Signature = rules.Of(&crash, s)
	return file, s
}

// groupsOf groups crashes as the command does, and checks that the page gets the same from the JSON for each file.
func groupsOf(t *testing.T, crashes ...string) api.CrashGroups {
	t.Helper()
	var command, page Groups
	for _, text := range crashes {
		var one Groups
		var sent api.CrashGroups
		command.Add(crashOf(&Rules{}, text))
		one.Add(crashOf(&Rules{}, text))
		data, _ := json.Marshal(one.Result())
		json.Unmarshal(data, &sent)
		page.Merge(sent)
	}
	if a, b := command.Result(), page.Result(); !reflect.DeepEqual(a, b) {
		t.Errorf("the command has %+v\nthe page has %+v", a, b)
	}
	return command.Result()
}

func TestOneGroupForEachBug(t *testing.T) {
	overflow := func(cycle string) string { return "signal=STACK_OVERFLOW;" + strings.Repeat(cycle+" ", 50) }
	const lock = "| ~pthread_mutex_lock "
	for name, tt := range map[string]struct {
		crashes []string
		want    string // the count and first function of each group, and what it takes for a sign of several bugs
	}{
		"deep handler":    {[]string{"~ a b c d ~ ^pay main", "pay main", "~ a b c d ~ ^ship main"}, "2 pay, 1 ship"},
		"logger":          {[]string{"stop Log::flush Log::end pay", "stop Log::flush Log::end ship"}, "1 pay, 1 ship"},
		"smart pointer":   {[]string{"add Item::retain Ref<Item>::Ref pay", "add Item::retain Ref<Item>::Ref ship"}, "1 pay, 1 ship"},
		"static library":  {[]string{"a b c pay@1", "a b c ship@2"}, "1 pay, 1 ship"},
		"callback":        {[]string{"pay boost::a boost::b boost::c main"}, "1 pay"},
		"WIL and Unreal":  {[]string{"wil::a wil::b pay", "ReportAssert FOutputDevice::LogfImpl FDebug::AssertFailed ship"}, "1 pay, 1 ship"},
		"unknown library": {[]string{"a b c d pay", "a b c d ship"}, "2 a by caller"},
		"in two versions": {[]string{"version=1; a b c pay", "version=2; a b c ship"}, "2 a by caller"},
		"tail call":       {[]string{"version=1; a@1 b@2 c d e", "version=2; a@5 b@6 c e"}, "2 a"},
		"two lines":       {[]string{"a@1 b", "a@2 b"}, "2 a by line"},
		"two calls":       {[]string{"a@1 b@7", "a@1 b@8"}, "2 a by caller"},
		"two messages":    {[]string{"message=card; a", "message=address; a"}, "2 a by cause"},
		"two numbers":     {[]string{"message=row7; a", "message=row12; a", "a"}, "3 a"},
		"two types":       {[]string{"type=A; __cxa_throw a", "type=B; __cxa_throw a"}, "2 a by cause"},
		"thrown again":    {[]string{"type=A; __cxa_rethrow a", "type=B; __cxa_rethrow a"}, "1 a, 1 a"},
		"lambdas": {[]string{"f()::'lambda0'()::operator() run", "f()::$_1::operator() run", "f::<lambda_2>::operator() run", "f()::$_0::operator() run"},
			"3 f::lambda#2::operator(), 1 f::lambda::operator()"},
		"parser":          {[]string{overflow("any list"), overflow("any map"), overflow("walk")}, "2 any by caller, 1 walk"},
		"two recursions":  {[]string{overflow("a boost::call"), overflow("b boost::call")}, "1 a, 1 b"},
		"smashed stack":   {[]string{"kind=smashed_stack; a@1 b", "kind=smashed_stack; a@1 ?...", "kind=smashed_stack; c@2 b"}, "2 a by caller, 1 c"},
		"leak":            {[]string{"kind=out_of_memory; pay", "std::__throw_bad_alloc ship"}, "2 pay by caller"},
		"line tables":     {[]string{"version=1; Cart::price@1 main", "version=2; price@3 main"}, "2 Cart::price"},
		"two functions":   {[]string{"Cart::price@1 main", "price@3 main"}, "1 Cart::price, 1 price"},
		"watchdog":        {[]string{"~ watch | ~ idle" + lock + "pay", "~ watch" + lock + "pay" + lock + "pay", "~ watch" + lock + "ship"}, "2 pay, 1 ship"},
		"unknown watcher": {[]string{"~ guard" + lock + "pay", "~ guard" + lock + "ship"}, "2 guard by thread"},
		"class Watchdog":  {[]string{"kind=assertion; ~ Watchdog::configure main | ~ idle", "kind=assertion; ~ Watchdog::run | ~ spin"}, "1 Watchdog::configure, 1 spin"},
		"no watchdog":     {[]string{"~ watch_files | ~ idle", "~ change_price | ~ idle"}, "1 change_price, 1 watch_files"},
		"from outside":    {[]string{"kind=outside_signal; ~ idle main | ~ pay", "kind=outside_signal; ~ idle main | ~ ship"}, "1 pay, 1 ship"},
		"WER":             {[]string{"file=d/Report.wer; x cut", "file=d/WER1.tmp.mdmp; a b", "file=d/memory.hdmp; a b", "file=e/Report.wer; y cut"}, "1 a, 1 y"},
		"Unreal":          {[]string{"file=d/CrashContext.runtime-xml; a", "file=d/UEMinidump.dmp; a"}, "1 a"},
		"collected dumps": {[]string{"file=d/Report.wer; a", "file=d/1.mdmp; a", "file=d/2.mdmp; a", "file=e/1.mdmp; a", "file=e/2.hdmp; a"}, "5 a"},
	} {
		var got []string
		for _, g := range groupsOf(t, tt.crashes...).Groups {
			got = append(got, fmt.Sprint(g.Count, " ", g.Signature.Frames[0], strings.TrimPrefix(g.SeveralBugs, "its crashes differ")))
		}
		if strings.Join(got, ", ") != tt.want {
			t.Errorf("%s: groups = %q, want %q", name, got, tt.want)
		}
	}
}

func TestDifferencesAndRelated(t *testing.T) {
	groups := groupsOf(t, "a@1 b c pay@5", "a@1 b c ship@9", "a@1 b c ship@9", "a@1 x").Groups
	if got, want := fmt.Sprint(groups[0].Differences), "[{caller [{ship at a.c:9 2} {pay at a.c:5 1}]}]"; got != want {
		t.Errorf("differences = %s, want %s", got, want)
	}
	if want := []string{groups[1].Signature.ID}; !slices.Equal(groups[0].Related, want) {
		t.Errorf("related = %q, want %q", groups[0].Related, want)
	}
}

// Scripts store ids.
func TestReleasedID(t *testing.T) {
	for _, text := range []string{"a b c", "kind=uncaught_exception type=A message=m; ~ __cxa_throw a@1 b c d", "kind=assertion; ~ die a b c | ~pthread_mutex_lock x"} {
		if _, s := crashOf(&Rules{}, text); s.Signature.ID != "ea7fb08b7a2d" {
			t.Errorf("id of %q = %s", text, s.Signature.ID)
		}
	}
}

func TestRules(t *testing.T) {
	for text, want := range map[string]string{
		"": "util::a b c", "\ufeff# ours\r\nfunction  util::*\r\n": "b c d", "path src/base/": "util::a c d", "path rc/base": "util::a b c",
		"module APP": "util::a b c", "watchdog b": "wait", "\nskip b": "line 2:", "function": "line 1:", "function b # old": "line 1:",
		"# ours\rFunction\u00a0util::*\u200b\r": "b c d", "# f\xfcr uns\nfunction\xa0util::a<int>(char const*)": "b c d", `PATH ".\Src\\Base\"`: "util::a c d",
		"\xff\xfe" + strings.Join(strings.Split("# ours\r\nfunction b\r\n", ""), "\x00") + "\x00": "util::a c d",
		strings.Repeat("function a\n", 500): "the rules exceed the limit",
	} {
		var rules Rules
		err := rules.Read(strings.NewReader(text))
		_, s := crashOf(&rules, "util::a b@1 c d | ~ wait")
		if got := strings.Join(s.Signature.Frames, " "); err == nil && got != want || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("signature with the rules %.40q = %q, %v, want %q", text, got, err, want)
		}
	}
}

func FuzzRules(f *testing.F) {
	f.Add("# ours\nfunction a::*\npath b\\c\nmodule d.dll\nwatchdog e")
	f.Fuzz(func(t *testing.T, text string) {
		var first, second Rules
		first.Read(strings.NewReader(text))
		if err := second.Read(strings.NewReader(first.String())); err != nil || second.String() != first.String() {
			t.Errorf("rules %q became %q, %v", &first, &second, err)
		}
	})
}
