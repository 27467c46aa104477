package loaded

import "symkeep/internal/sys/lazyre"

// Android's runtime executes Java code from files that it compiles on the device, from bytecode, and from memory. None of these is a
// native library, so nobody can push their symbols.

var (
	javaFile = lazyre.New(`\.(?:odex|oat|vdex|dex)$`)
	// codeInMemory matches the names of mappings that have no file, such as the cache of a JIT compiler.
	codeInMemory = lazyre.New(`^(?:\[anon:|/?memfd:|/dev/ashmem/)`)
	// javaMethod matches a method with its package and class. Old versions of Android add the return type and the parameters.
	javaMethod  = lazyre.New(`^(?:[\w$.\[\]]+ )?(?:[\w$-]+\.)+[\w$<>-]+(?:\(.*\))?$`)
	nativePart  = lazyre.New(`\.(?:cold|part|isra|constprop|llvm|__uniq|cfi)(?:\.|$)`)
	javaArchive = lazyre.New(`\.(?:apk|jar|zip)$`)
)

// IsJavaFile reports whether a file contains Java bytecode, or native code that Android compiled from it.
func IsJavaFile(path string) bool { return javaFile().MatchString(path) }

// IsCodeInMemory reports whether a path in a stack trace is only the name of a memory mapping.
func IsCodeInMemory(path string) bool { return codeInMemory().MatchString(path) }

// IsJavaArchive reports whether a file is an APK or another archive with Java bytecode.
func IsJavaArchive(path string) bool { return javaArchive().MatchString(path) }

// IsJavaInArchive reports whether a frame without a build ID is in the bytecode of an archive. An APK also contains native libraries,
// so only the name of the function can tell.
func IsJavaInArchive(path, function string) bool {
	return IsJavaArchive(path) && javaMethod().MatchString(function) && !nativePart().MatchString(function)
}
