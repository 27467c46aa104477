package signature

import (
	"slices"

	"symkeep/internal/sys/lazyre"
)

// This file recognizes own code that many callers share, such as libraries, loggers and smart pointers. It uses only names and paths,
// because inlining differs between builds.

var (
	// failedCheck matches the functions with which WIL and Unreal report a failed check.
	failedCheck = whole(`wil::.* Report(?:Assert|Ensure) FDebug::.* AssertFailedImplV FOutputDevice(?:Redirector)?::.* F\w+ErrorOutputDevice::.*
		(?:Dispatch)?CheckVerify\w* UE::Assert::.* UE::Logging::.* FMsg::Logf\w* F\w+PlatformMisc::RaiseException LowLevelFatalError\w*`)

	libraryFunction = whole(`(?:nlohmann|fmt|boost|absl|folly|google|QtPrivate|Q[A-Z][a-z]\w+)::.* _?Py[A-Z_]\w+`)
	libraryModule   = lazyre.New(`(?i)^(?:lib)?(?:python\d|jvm\.|node\.|qt\d)`)
	// libraryFile matches headers, and the folders in which projects and package managers store libraries.
	libraryFile = lazyre.New(`\.(?:h|hh|hpp|hxx|inl|ipp|tcc)$|` +
		`(?:^|/)(?:(?:third|3rd)[-_]?party|vendor|extern(?:als?)?|_?deps|contrib|subprojects|vcpkg\w*|\.conan2?)/`)

	smartPointer = whole(`(?:.*::)?(?:Ref|\w*(?:Ptr|_ptr|refptr)|RefCount\w*)::[^:]+`)
	// These functions call only helpers, so the calls above them are shared too.
	addsReference = whole(`(?i:(?:.*(?:::|_))?(?:retain|add_?ref|inc_?ref))`)
	logs          = whole(`(?i:(?:.*(?:::|\.))?(?:log|\w*logger|logging|log_?(?:message|stream|fatal)\w*)(?:(?:::|\.).*)?)`)
)

// withoutReporters removes the first own calls if they only end the program, and all calls that the rules name. It leaves at least one.
func withoutReporters(own []call) []call {
	if rest := filter(own, func(c call) bool { return c.origin != originExcluded }); len(rest) > 0 {
		own = rest
	}
	for len(own) > 1 && (ownHandler().MatchString(own[0].name) || failedCheck().MatchString(own[0].name)) {
		own = own[1:]
	}
	return own
}

// sharedCalls returns the number of calls to skip at the top of a stack. Dependencies are skipped if application code has called them.
// Other shared code is skipped only if it would fill the signature and has a caller.
func sharedCalls(own []call, aborted bool) (n int) {
	const maxHelpers = 4 // calls
	for i, c := range own {
		if i > n+maxHelpers {
			break
		}
		if i == n && (isLibrary(c) || isPrebuilt(c, own[i:])) || addsReference().MatchString(c.name) ||
			aborted && (logs().MatchString(c.name) || ownHandler().MatchString(c.name)) {
			n = i + 1
		}
	}
	if n == len(own) || own[n].name == "" || len(firstDistinct(own[:n], ownDepth, call.stableName)) < ownDepth {
		firstApplication := slices.IndexFunc(own, func(c call) bool { return c.origin == originApplication })
		if firstApplication < 0 || own[firstApplication].name == "" {
			return 0
		}
		return firstApplication
	}
	return n
}

func isLibrary(c call) bool {
	return c.origin == originDependency || libraryModule().MatchString(c.frame.Module) || libraryFile().MatchString(plainPath(c.File)) ||
		slices.ContainsFunc([]lazyre.Regexp{libraryFunction, smartPointer}, func(e lazyre.Regexp) bool { return e().MatchString(c.name) })
}

// isPrebuilt recognizes a static library without debug information, in a module whose other code has it.
func isPrebuilt(c call, callers []call) bool {
	return c.name != "" && c.File == "" && slices.ContainsFunc(callers, func(o call) bool { return o.module == c.module && o.File != "" })
}
