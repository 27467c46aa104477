// Package runtimes recognizes the libraries and launchers that come with a toolchain. Users ship these files but do not build them, so
// they cannot be expected to have their debug information. Package exempt draws that conclusion.
package runtimes

import (
	"path"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
)

// A Kind says which part of a toolchain a file is.
type Kind int

// The kinds of files. A file with a Native or Managed name is the user's own if it is pushed with line information.
const (
	None           Kind = iota
	Compiler            // the standard library of a C, C++ or Swift compiler
	Native              // another native runtime library, such as coreclr
	Managed             // an assembly of the .NET libraries
	PythonLauncher      // a Windows launcher that Python's packaging tools contain on every platform
	Launcher            // a launcher of .NET, PyInstaller or Xcode, which has the name of its application, so KindOf cannot recognize it
)

// A File is what the caller knows about a binary.
type File struct {
	Path string
	// NotMicrosoftAssembly is set if the content shows that the file is native code, or an assembly from another publisher.
	NotMicrosoftAssembly bool
	// IsAssembly is set if the file is known to be a .NET assembly.
	IsAssembly bool
}

// These patterns match the result of catalog.Stem.
var (
	compilerRuntime = lazyre.New(`^((vcruntime|msvcp|msvcr|concrt|vcomp|vccorlib|d3dcompiler_)\d.*|ucrtbase|api-ms-win-.*|` +
		`lib(c\+\+_shared|stdc\+\+|gcc_s|winpthread|swift(core|_concurrency))([-_].*)?)$`)
	nativeRuntime = lazyre.New(`^(mfcm?\d{3}[a-z]*|vcamp\d+|ld-(linux|musl).*|libclang_rt\..*|lib(c\+\+(abi)?|gomp|atomic|gfortran|quadmath)([-.][0-9a-f]+)*|` +
		`createdump|(lib)?(coreclr(traceptprovider)?|clr(jit|gc|gcexp|etwrc|compression|interpreter)|dbgshim|` +
		`host(fxr|policy)|nethost|mscor(daccore(_.*)?|dbi|rc(\.debug)?)|msquic|system\..*native(\..*)?)|` +
		`microsoft\.diasymreader\.native\..*|aspnetcorev2_inprocess|ijwhost|directwriteforwarder|.*_cor3)$`)
	managedRuntime = lazyre.New(`^(mscorlib|netstandard|windows(base|formsintegration)|accessibility|reachframework|presentation(core|ui|framework.*)|` +
		`uiautomation(client|clientsideproviders|provider|types)|system\..*|` +
		`microsoft\.(aspnetcore|csharp|extensions|jsinterop|net\.http|private\.windows|visualbasic|win32)(\..*)?)$`)
)

var pythonLauncher = lazyre.New(`(^|/)(distlib/[tw](32|64)(-arm)?|setuptools/(cli|gui)(-32|-64|-arm64)?|wininst-[^/]*)\.exe$`)

// KindOf classifies a file by its name, unless its content contradicts that.
func KindOf(f File) Kind {
	name := symid.Fold(path.Base(f.Path))
	stem := catalog.Stem(name)
	hasManagedName := path.Ext(name) == ".dll" && managedRuntime().MatchString(stem)
	switch {
	case f.IsAssembly && f.NotMicrosoftAssembly:
		return None
	case IsCompilerLibrary(stem):
		return Compiler
	case nativeRuntime().MatchString(stem), xcodeLibrary().MatchString(path.Base(f.Path)):
		return Native
	case hasManagedName && !f.NotMicrosoftAssembly, stem == "system" && f.IsAssembly:
		return Managed
	case path.Ext(name) == ".exe" && pythonLauncher().MatchString(f.Path):
		return PythonLauncher
	}
	return None
}

// IsCompilerLibrary reports whether a result of catalog.Stem is that of a file of the kind Compiler.
func IsCompilerLibrary(stem string) bool { return compilerRuntime().MatchString(stem) }

// IsMicrosoftKey reports whether a public key token is one of those that the .NET libraries are signed with.
func IsMicrosoftKey(token string) bool {
	return slices.Contains([]string{
		"b77a5c561934e089", "b03f5f7f11d50a3a", "31bf3856ad364e35", "7cec85d7bea7798e", "cc7b13ffcd2ddd51", "adb9793829ddae60",
	}, token)
}

// IsLauncherDebugFile reports whether name is that of the debug file that a .NET launcher refers to.
func IsLauncherDebugFile(name string) bool {
	return slices.Contains([]string{"apphost.pdb", "apphost.dbg", "singlefilehost.pdb", "singlefilehost.dbg"}, name)
}

// LaunchedAssemblies returns the case-folded paths at which the application's assembly would be if a file were a .NET launcher: in the
// same directory, or inside the launcher if it is a single-file bundle.
func LaunchedAssemblies(launcher string) (beside, inside string) {
	launcher = symid.Fold(launcher)
	beside = strings.TrimSuffix(launcher, ".exe") + ".dll"
	return beside, launcher + "/" + path.Base(beside)
}
