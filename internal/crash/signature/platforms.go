package signature

import (
	"slices"
	"strings"

	"symkeep/internal/api"
)

// This file has the rules for stacks of Android and Apple's systems that don't reach application code.

var (
	// jniTrampoline matches the functions through which Android calls native code from compiled and from interpreted Java code.
	jniTrampoline = whole(`art_(?:quick_generic_)?jni_trampoline`)

	userInterface = whole(`AppKit UIKit(?:Core)? SwiftUI com\.apple\.AppKit`)
	mainFunction  = whole(`main start .*\$main`)
)

// withoutJavaCallers removes the Java code that has called native code, because its frames depend on whether Android has compiled it.
func withoutJavaCallers(crash *api.Crash, calls []call) []call {
	if crash.System.OS != "Android" {
		return calls
	}
	isJava := map[string]bool{}
	for _, m := range crash.Modules { // Android's libraries are Vendor, so System leaves only Java code and the vDSO
		isJava[m.Name] = m.System && !strings.Contains(m.Name, "vdso")
	}
	i := slices.IndexFunc(calls, func(c call) bool { return jniTrampoline.Matches(c.name) || isJava[c.frame.Module] })
	if i <= 0 {
		return calls
	}
	return calls[:i]
}

// isThrownInEventLoop reports whether a stack belongs to an Objective-C exception, and its only application frame is the function
// that started the event loop. That function says nothing about the exception.
func isThrownInEventLoop(stack api.Stack, calls []call) bool {
	i := slices.IndexFunc(calls, call.isOwn)
	return stack.Name == api.LastException && i > 0 && mainFunction.Matches(calls[i].name) && userInterface.Matches(calls[i-1].frame.Module)
}
