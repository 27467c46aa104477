package releases

import (
	"path"
	"slices"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
)

// Stems of files that come with a toolchain.
var (
	compilerRuntime = lazyre.New(`^((vcruntime|msvcp|msvcr|concrt|vcomp|vccorlib|d3dcompiler_)\d.*|ucrtbase|api-ms-win-.*|` +
		`lib(c\+\+_shared|stdc\+\+|gcc_s|winpthread|swift(core|_concurrency))([-_].*)?)$`)
	nativeRuntime = lazyre.New(`^(mfcm?\d{3}[a-z]*|vcamp\d+|ld-(linux|musl).*|lib(c\+\+(abi)?|gomp|atomic|gfortran|quadmath)([-.][0-9a-f]+)*|` +
		`createdump|(lib)?(coreclr(traceptprovider)?|clr(jit|gc|gcexp|etwrc)|host(fxr|policy)|nethost|mscor(daccore(_.*)?|dbi|rc)|msquic|system\..*native(\..*)?)|` +
		`microsoft\.diasymreader\.native\..*|aspnetcorev2_inprocess|ijwhost|directwriteforwarder|.*_cor3)$`)
	managedRuntime = lazyre.New(`^(mscorlib|netstandard|windows(base|formsintegration)|accessibility|reachframework|presentation(core|ui|framework.*)|` +
		`uiautomation(client|clientsideproviders|provider|types)|system\..*|` +
		`microsoft\.(aspnetcore|csharp|extensions|jsinterop|net\.http|visualbasic|win32)(\..*)?)$`)
)

// pythonLauncher matches the paths of the launchers for Windows that pip, setuptools and distutils have on every platform.
var pythonLauncher = lazyre.New(`(^|/)(distlib/[tw](32|64)(-arm)?|setuptools/(cli|gui)(-32|-64|-arm64)?|wininst-[^/]*)\.exe$`)

// markRuntimes marks the files that come with a toolchain rather than being built by the user, such as runtime libraries and .NET
// or Python launchers. It recognizes them by name.
func (c *content) markRuntimes() {
	assemblies := map[string]bool{}
	for i := range c.parts {
		if p := &c.parts[i]; p.system == dotNET && p.image {
			assemblies[p.path] = true
		}
	}
	for i := range c.parts {
		p := &c.parts[i]
		switch {
		case strings.HasSuffix(p.name, ".exe") && pythonLauncher().MatchString(p.path):
			p.runtime, p.platform = true, platform{}
		case p.kind == catalog.KindMachO && assemblies[p.path+".dll"], // the launcher of .NET names no debug file on macOS
			slices.ContainsFunc(p.wants, func(k symid.Key) bool { return k.Name == "apphost.pdb" }),
			p.stem == "system" && p.system == dotNET,
			strings.EqualFold(path.Ext(p.name), ".dll") && managedRuntime().MatchString(p.stem),
			nativeRuntime().MatchString(p.stem):
			p.runtime = true
		}
	}
}

// pyInstallerLibrary matches the Python library of a PyInstaller directory, and captures the directory of the launcher.
var pyInstallerLibrary = lazyre.New(`^(.*/)?_internal/(libpython3[^/]*|python3\d*\.dll|Python(\.framework/.*)?)$`)

// markPyInstallerLaunchers marks the only executable beside the _internal directory of a pushed PyInstaller build. Among shipped
// files, the client has already recognized the launcher by its content.
func (c *content) markPyInstallerLaunchers() {
	images := map[string][]*part{} // by the directory of a launcher
	for i := range c.parts {
		if file := c.parts[i].path; c.ID != "" && strings.Contains(file, "_internal/") {
			if m := pyInstallerLibrary().FindStringSubmatch(file); m != nil {
				images[m[1]] = nil
			}
		}
	}
	for i := range c.parts {
		p := &c.parts[i]
		dir, _ := path.Split(p.path)
		mayRun := p.image || p.id == "" // without a build ID, no key says whether it is an executable
		if _, isBundle := images[dir]; isBundle && mayRun {
			images[dir] = append(images[dir], p)
		}
	}
	for _, parts := range images {
		isOneFile := !slices.ContainsFunc(parts, func(p *part) bool { return p.path != parts[0].path }) // a universal binary has several parts
		for _, p := range parts {
			p.runtime = p.runtime || isOneFile
		}
	}
}

// isRuntime reports whether a program comes with a toolchain, so that users cannot be expected to have its line information. If
// line information was pushed for a name such as System.Shop.dll, the file is the user's own.
func (g *program) isRuntime() bool {
	pushedWithLines := g.debugPart() != nil && g.main.from.ID != ""
	return (g.main.runtime && !pushedWithLines) || compilerRuntime().MatchString(g.main.stem)
}

// isUncounted reports whether a build is left out of its version's programs, because a later push replaced it or because it is a
// runtime. Runtimes do count in the "system" product.
func (g *program) isUncounted() bool {
	return g.replaced || (g.isRuntime() && g.main.from.Product != catalog.SystemProduct)
}

// isSystemLibrary reports whether the program is served from the "system" product.
func (c *checker) isSystemLibrary(g *program) bool {
	if g.main.key.Valid() != nil {
		return false
	}
	p := c.servedPart(g.main.key, catalog.Digest{})
	return p != nil && p.from.Product == catalog.SystemProduct
}
