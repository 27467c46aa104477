package webui

import (
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func TestLinkAfterSymbolsArrive(t *testing.T) {
	why := &api.ModuleReport{Problem: "a file is missing"}
	nothing := api.StackModule{MissingSymbols: true, MissingRules: true, Why: why}
	debugOnly := api.StackModule{LoadedSymbols: true, MissingRules: true, Why: why}
	imageOnly := api.StackModule{LoadedSymbols: true, Why: why}
	both := api.StackModule{LoadedSymbols: true}
	for _, tt := range []struct {
		name      string
		then, now api.StackModule
		guess     string
		outdated  bool
	}{
		{"the build was pushed", nothing, both, "a guess", true},
		{"the binary was added", debugOnly, both, "a guess", true},
		{"the debug file was added", imageOnly, both, "a guess", true},
		{"nothing has changed", debugOnly, debugOnly, "a guess", false},
		{"the build was deleted", both, nothing, "a guess", false},
		{"no frame was guessed", nothing, both, "", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			stacks := func(m api.StackModule) api.Stacks {
				m.Filename, m.Base = "shop", 0x7f0000000000
				return api.Stacks{Modules: []api.StackModule{m}}
			}
			crash := api.Crash{Unwound: true, Modules: []api.CrashModule{{Name: "shop", Base: 0x7f0000000000}},
				Threads: []api.CrashThread{{Frames: []api.CrashFrame{{Offset: 0x10}, {Offset: 0xbad, Guess: tt.guess}, {Offset: 0xca11}}}}}
			f := newFakeAPI(catalog.RoleReader, catalog.StateGood)
			f.answers["POST /api/v1/symbolicate/file"] = api.FileStacks{Stacks: new(stacks(tt.then)), Crash: &crash}
			f.answers["POST /api/v1/symbolicate"] = stacks(tt.now)
			page := f.visit("GET", attribute(t, f.drop("core"), `data-address="(.*?)"`)).Body.String()
			sent := f.asked[len(f.asked)-1]
			if !strings.Contains(sent, "0xbad") || !strings.Contains(sent, "0xca11") {
				t.Errorf("the page looks up %s, want all frames of the link", sent)
			}
			saysSo, marksCaller := strings.Contains(page, `id="outdated"`), strings.Contains(sent, guessOutdated)
			if saysSo != tt.outdated || marksCaller != tt.outdated {
				t.Errorf("says that the link is older: %t, marks the caller of the guess: %t, want %t", saysSo, marksCaller, tt.outdated)
			}
		})
	}
}
