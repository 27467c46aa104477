package loaded

import (
	"strings"

	"symkeep/internal/sys/lazyre"
)

// People want to see their own modules first. A dump does not mark these, but modules of the system and of runtimes are in
// folders that installers of other programs do not use.

// vendorFolders matches the paths of modules of the system and of runtimes, in lower case and with slashes.
var vendorFolders = lazyre.New(`^(?:` +
	`[a-z]:/windows/|//\?/[a-z]:/windows/|.*/windows/(?:system32|syswow64|winsxs)/|` + // Windows, also under Wine
	`/systemroot/|` + // its kernel
	`[a-z]:/program files(?: \(x86\))?/(?:dotnet|common files|windowsapps/microsoft)|` +
	`/lib(?:32|64|x32)?/|/usr/lib(?:32|64|x32|exec)?/|/usr/share/dotnet/|/nix/store/|/gnu/store/|/snap/(?:core|gnome)|` +
	`/(?:system|apex)/|/(?:vendor|odm|product)/lib(?:64)?/)`) // Android

// IsVendorPath reports whether a file is in a folder of the system or of a runtime.
func IsVendorPath(path string) bool {
	return vendorFolders().MatchString(strings.ToLower(strings.ReplaceAll(path, `\`, "/")))
}

// vendorNames matches the libraries of the system that most stacks have, in lower case.
var vendorNames = lazyre.New(`^(?:(?:ntdll|kernel32|kernelbase|user32|win32u|ucrtbase|msvcrt|combase|rpcrt4)(?:\.dll)?|` +
	`(?:lib(?:c|m|dl|pthread|stdc\+\+|gcc_s|[altm]san|ubsan)|ld-linux[\w-]*)\.so[.\d]*)$`)

// IsVendorModule is IsVendorPath for a text or a minidump, which may have only the name of a module.
func IsVendorModule(path string) bool {
	return IsVendorPath(path) || VDSO[path] || vendorNames().MatchString(strings.ToLower(path)) || linuxLibrary().MatchString(path)
}

// IsVendorAssembly reports whether a .NET assembly has the name of a part of the framework.
func IsVendorAssembly(name string) bool {
	for _, prefix := range []string{"System.", "Microsoft.", "mscorlib.", "netstandard.", "WindowsBase.", "PresentationCore.", "PresentationFramework."} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}
