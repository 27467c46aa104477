package tools

import (
	"fmt"
	"path/filepath"
	"slices"
)

// Binaries and debug files can contain or name scripts, which debuggers run if they trust the file. Everything that fetch stores comes
// from a dump, a sysroot or the server, so every gdb and lldb session begins with these settings.

// gdbNoScripts lets gdb load only the scripts that are installed with it, whatever ~/.gdbinit allows. The setting also applies to
// libthread_db and ./.gdbinit. By default, gdb trusts every debug file directory. Even /usr/lib/debug must not stay trusted, because a
// debug link with ".." leads from there to any file.
const gdbNoScripts = "set auto-load safe-path $datadir/auto-load"

// lldbNoScripts keeps lldb from running the scripts in a dSYM, whatever ~/.lldbinit allows.
const lldbNoScripts = "settings set target.load-script-from-symbol-file false"

// gdbPrinters returns the commands that load this machine's pretty printers for libstdc++, if it has any. gdb finds them by the path of
// the library, which is different in a sysroot.
func gdbPrinters() []string {
	installed, _ := filepath.Glob("/usr/share/gcc*/python/libstdcxx")
	if len(installed) == 0 {
		return nil
	}
	const load = `python if "libstdcxx" not in sys.modules: sys.path.append(%q); import libstdcxx.v6; libstdcxx.v6.register_libstdcxx_printers(None)`
	return []string{"python import sys", fmt.Sprintf(load, filepath.Dir(slices.Max(installed)))}
}
