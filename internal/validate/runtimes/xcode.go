package runtimes

import (
	"strings"

	"symkeep/internal/sys/lazyre"
)

// xcodeLibrary matches the libraries that Xcode copies into an app. The case matters: Swift's own libraries are named after a module, as
// in libswiftUIKit, and those of Swift packages like libSwiftyJSON.
var xcodeLibrary = lazyre.New(`^(libswift([A-Z_]\w*|os|simd|sys_time|unistd)|__preview|libXCTest(BundleInject|SwiftSupport))\.dylib$`)

// XcodeStubs returns the paths at which some Mach-O files would have a stub. Since Xcode 16, a Debug build has its code in App.debug.dylib, and
// the executable App only loads that. Their debug files have the same names.
func XcodeStubs(files []string) map[string]bool {
	stubs := map[string]bool{}
	for _, file := range files {
		if stub, ok := strings.CutSuffix(file, ".debug.dylib"); ok {
			stubs[stub] = true
		}
	}
	return stubs
}
