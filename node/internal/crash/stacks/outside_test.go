package stacks_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/addrmap"
	"symkeep/internal/crash/texts"
	"symkeep/internal/symfile"
	"symkeep/node/internal/crash/stacks"
)

// An image is firmware with 0x1000 bytes of code, and one line for each byte.
type image struct {
	module
	base  uint64
	isPIE bool
}

func (m *image) Base() uint64                { return m.base }
func (m *image) HasFixedAddresses() bool     { return !m.isPIE }
func (m *image) CodeRanges() []symfile.Range { return []symfile.Range{{End: 0x1000}} }

func (m *image) Lookup(ctx context.Context, offset uint64) (addrmap.Location, error) {
	if offset >= 0x1000 {
		return addrmap.Location{}, nil
	}
	return m.module.Lookup(ctx, offset)
}

// A device is a catalog with one package.
type device struct{ files }

func (d device) Package(catalog.PackageID) (catalog.Package, error) { return d.files[0].Package, nil }

func TestFirmwareAddresses(t *testing.T) {
	var d device
	images := map[string]*image{}
	for i, f := range []struct {
		path, arch string
		base       uint64
	}{
		{"boot/zephyr.elf", "arm", 0}, {"app/zephyr.elf", "arm", 0x08000000}, {"esp32.elf", "xtensa", 0x400d0000}, {"esp32c3.elf", "riscv32", 0x42000000},
		{"a/board.elf", "arm", 0x10000000}, {"b/board.elf", "arm", 0x10000800}, {"tool", "x64", 0},
	} {
		d.files = append(d.files, file("1", f.path, catalog.KindELF, f.arch, i))
		images[fmt.Sprintf("buildid/%016x/executable", i)] = &image{module{function: f.path}, f.base, f.path == "tool"}
	}
	s := stacks.Service{
		Catalog: d, Behind: func(context.Context) string { return "" },
		Open: func(_ context.Context, keys []api.ModuleKey) (stacks.Module, error) { return images[keys[0].Q], nil },
		Find: func(_ context.Context, q []api.FindQuery) ([]api.FindResponse, error) {
			return make([]api.FindResponse, len(q)), nil
		},
		Files: func(catalog.PackageID, int, int) (all []catalog.File, _ error) {
			for _, b := range d.files {
				all = append(all, b.File)
			}
			return all, nil
		},
	}
	for _, tt := range []struct{ text, choice, want string }{
		{"0x08000069", "", "app/zephyr.elf:0x68"},
		{"0x68", "", "choose from 2"},
		{"0x68", "boot/zephyr.elf", "boot/zephyr.elf:0x68"},
		{"0x10000010", "", "a/board.elf:0x10"},
		{"0x10000010 0x10000020 0x10000810", "", "choose from 2"},
		{"0x09000000", "", "choose from 0"},
		{"0x68", "app/zephyr.elf", "outside, error"},
		{"0x08000068 0x08001000 0x08002000", "", "app/zephyr.elf:0x68 outside outside, error"},
		{"r14/lr:  0x20000001\nFaulting instruction address (r15/pc): 0x08000068", "", "app/zephyr.elf:0x68 outside"},
		{"Backtrace: 0x400d0010:0x3ffb5030 0x400d0020:0x3ffb5050", "", "esp32.elf:0x10 esp32.elf:0x20"},
		{"Backtrace: 0x42000010:0x3fc92120 0x42000020:0x3fc92130", "", "esp32c3.elf:0x10 esp32c3.elf:0x1f"},
		{"esp32.elf+0x68\nesp32.elf+0x400d0070", "", "esp32.elf:0x68 esp32.elf:0x70"},
		{"esp32.elf+0x2000", "", "outside, error"},
	} {
		crash, err := texts.CrashFromText("log", []byte(tt.text), texts.ExactOffsets)
		if err == nil && tt.choice != "" {
			err = crash.NameModules([]string{api.UnnamedProgram + "=" + tt.choice})
		}
		if err != nil {
			t.Fatal(err)
		}
		crash.Product, crash.Version = "shop", "1"
		out, err := s.Stacks(t.Context(), &crash)
		if err != nil {
			t.Fatal(err)
		}
		if got := describeFirmware(out); got != tt.want {
			t.Errorf("%q with the choice %q = %s, want %s", tt.text, tt.choice, got, tt.want)
		}
	}
}

func describeFirmware(s api.Stacks) string {
	if m := s.Modules[0]; m.MissingSymbols {
		return fmt.Sprint("choose from ", len(m.Builds))
	}
	var frames []string
	for _, f := range s.Threads[0].Frames {
		if f.Outside && f.Problem != "" {
			frames = append(frames, "outside")
		} else {
			frames = append(frames, fmt.Sprintf("%s:%#x", f.Function, f.Line))
		}
	}
	if s.FirstOutside() != nil && len(s.Notes) == 1 {
		return strings.Join(frames, " ") + ", error"
	}
	return strings.Join(frames, " ")
}

func TestGoroutinesAreMentioned(t *testing.T) {
	for _, tt := range []struct {
		function      string
		isDump, wants bool
	}{{"runtime.goexit.abi0", true, true}, {"runtime.goexit.abi0", false, false}, {"main", true, false}} {
		crash := crashWith("app")
		crash.Unwound, crash.Threads = tt.isDump, []api.CrashThread{{Frames: []api.CrashFrame{{Offset: 0x120}}}}
		s, err := cluster{modules: map[string]*module{"app": {function: tt.function}}}.stacks(t, crash)
		if err != nil || strings.Contains(strings.Join(s.Notes, ""), "symkeep debug DUMP") != tt.wants {
			t.Errorf("%+v: notes = %q, %v", tt, s.Notes, err)
		}
	}
}
