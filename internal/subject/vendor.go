package subject

import (
	"regexp"
	"strings"
)

// People want to see their own modules first. A dump does not mark these, but modules of the system and of runtimes are in
// folders that installers of other programs do not use.

// vendorFolders matches the paths of modules of the system and of runtimes, in lower case and with slashes.
var vendorFolders = regexp.MustCompile(`^(?:` +
	`[a-z]:/windows/|//\?/[a-z]:/windows/|.*/windows/(?:system32|syswow64|winsxs)/|` + // Windows, also under Wine
	`[a-z]:/program files(?: \(x86\))?/(?:dotnet|common files|windowsapps/microsoft)|` +
	`/lib(?:32|64|x32)?/|/usr/lib(?:32|64|x32|exec)?/|/usr/share/dotnet/|/nix/store/|/gnu/store/|/snap/(?:core|gnome)|` +
	`/(?:system|apex)/|/(?:vendor|odm|product)/lib(?:64)?/)`) // Android

func isVendorPath(path string) bool {
	return vendorFolders.MatchString(strings.ToLower(strings.ReplaceAll(path, `\`, "/")))
}

// isVendorAssembly reports whether a .NET assembly has the name of a part of the framework.
func isVendorAssembly(name string) bool {
	for _, prefix := range []string{"System.", "Microsoft.", "mscorlib.", "netstandard.", "WindowsBase.", "PresentationCore.", "PresentationFramework."} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}
