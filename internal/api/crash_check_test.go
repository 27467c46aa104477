package api_test

import (
	"errors"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func TestCrashValidate(t *testing.T) {
	for want, damage := range map[string]func(c *api.Crash){
		"":                           func(*api.Crash) {},
		"threads: found 0":           func(c *api.Crash) { c.Threads = nil },
		"context: found -1":          func(c *api.Crash) { c.Context = -1 },
		"crashing_thread: found 1":   func(c *api.Crash) { c.Info.Thread = new(1) },
		"module 0: size":             func(c *api.Crash) { c.Modules[0].Size = 1<<64 - 1 },
		"module 0: code_start":       func(c *api.Crash) { c.Modules[0].CodeStart = 1 },
		`module 0: role "pdb"`:       func(c *api.Crash) { c.Modules[0].Keys[0].Role = "pdb" },
		"module 0: rule 1":           func(c *api.Crash) { c.Modules[0].Rules = []api.CrashRule{{Offset: 2}, {Offset: 1}} },
		`module 0: key "x"`:          func(c *api.Crash) { c.Modules[0].Keys[0].Q = "x" },
		"module 0: length of name":   func(c *api.Crash) { c.Modules[0].Name = strings.Repeat("a", 2000) },
		"frame 0: module: found 1":   func(c *api.Crash) { c.Threads[0].Frames[0].Module = 1 },
		"frame 0: module: found -2":  func(c *api.Crash) { c.Threads[0].Frames[0].Module = -2 },
		"either frames or registers": func(c *api.Crash) { c.Threads[0].Registers = map[string]api.Hex{"pc": 1} },
		"stack exceeds the 64-bit":   func(c *api.Crash) { c.Threads[0].StackAt, c.Threads[0].Stack = 1<<64-1, []byte{1, 2} },
	} {
		c := api.Crash{
			Modules: []api.CrashModule{{Name: "app", Base: 0x1000, Keys: []api.ModuleKey{{Role: api.KeyDebug, Q: "buildid/0123456789abcdef/debuginfo"}}}},
			Threads: []api.CrashThread{{Frames: []api.CrashFrame{{}}}},
		}
		damage(&c)
		if err := c.Validate(); (err == nil) != (want == "") || err != nil && (!errors.Is(err, catalog.ErrInvalid) || !strings.Contains(err.Error(), want)) {
			t.Errorf("Validate = %v, want %q", err, want)
		}
	}
}
