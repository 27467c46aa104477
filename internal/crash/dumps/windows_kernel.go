package dumps

import (
	"fmt"
	"io"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
	"symkeep/internal/crash/loaded"
	"symkeep/internal/symfile/minidump"
)

// kernelCrash reads a Windows kernel minidump, which contains only the thread that raised the bug check.
func kernelCrash(r io.ReaderAt, size int64) (api.Crash, error) {
	k, err := minidump.ParseKernel(r, size)
	if err != nil {
		return api.Crash{}, err
	}
	if len(k.Modules) > api.MaxCrashModules {
		return api.Crash{}, fmt.Errorf("the dump lists %d drivers, but the limit is %d", len(k.Modules), api.MaxCrashModules)
	}
	p := k.BugCheck.Params
	c := api.Crash{
		System:  api.SystemInfo{OS: systemNames[k.OS], CPU: api.CPUNames[k.Arch], Version: fmt.Sprintf("build %d", k.Build)},
		Info:    api.CrashInfo{Type: k.BugCheck.Reason(), Thread: new(0), Time: k.Time, Cause: cause.FromBugCheck(k.BugCheck)},
		Threads: []api.CrashThread{{Registers: hexRegisters(k.Registers), StackAt: api.Hex(k.StackAt), Stack: k.Stack}},
		Notes:   []string{fmt.Sprintf("the bug check parameters are %#x, %#x, %#x and %#x", p[0], p[1], p[2], p[3])},
	}
	if at, ok := k.BugCheck.Accessed(); ok {
		c.Info.Address = new(api.Hex(at))
	}
	if e, ok := k.Exception(); ok {
		c.Info.Address = new(api.Hex(e.Address))
		c.Info.Cause = cause.FromException(e.Code, e.Params)
	}
	for _, from := range k.Modules {
		c.Modules = append(c.Modules, loaded.MinidumpModule(&k.Dump, from).LoadedAt(api.Hex(from.Base), api.Hex(from.Code.ImageSize)))
	}
	addUnloaded(&c, &k.Dump, k.Unloaded)
	return c, nil
}
