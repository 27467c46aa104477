package releases

import (
	"slices"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/internal/validate/exempt"
	"symkeep/internal/validate/runtimes"
)

// markLaunchers marks the .NET launchers that no finding reveals, such as shipped ones. Python's launchers lose their platform, because
// they are in packages for all platforms.
func (c *content) markLaunchers() {
	assemblies := map[string]bool{}
	for i := range c.parts {
		if p := &c.parts[i]; p.system == dotNET && p.image {
			assemblies[symid.Fold(p.path)] = true
		}
	}
	for i := range c.parts {
		p := &c.parts[i]
		beside, inside := runtimes.LaunchedAssemblies(p.path)
		switch {
		case p.runtime == runtimes.PythonLauncher:
			p.platform = platform{}
		case p.kind == catalog.KindMachO && (assemblies[beside] || assemblies[inside]), // the launcher of .NET names no debug file on macOS
			slices.ContainsFunc(p.wants, func(k symid.Key) bool { return runtimes.IsLauncherDebugFile(k.Name) }):
			p.runtime = runtimes.Launcher
		}
	}
}

// markPyInstallerLaunchers marks the launchers of pushed PyInstaller builds. Among shipped files, the client has already recognized the
// launcher by its content.
func (c *content) markPyInstallerLaunchers() {
	if c.isShipped() {
		return
	}
	var binaries []string
	for i := range c.parts {
		if p := &c.parts[i]; p.image || p.id == "" { // without a build ID, no key says whether it is an executable
			binaries = append(binaries, p.path)
		}
	}
	launchers := runtimes.PyInstallerLaunchers(binaries)
	for i := range c.parts {
		if p := &c.parts[i]; launchers[p.path] {
			p.runtime = runtimes.Launcher
		}
	}
}

// markXcodeStubs marks the executables that only load the code of a Debug build, and their dSYMs.
func (c *content) markXcodeStubs() {
	var files []string
	for i := range c.parts {
		if p := &c.parts[i]; p.kind == catalog.KindMachO {
			files = append(files, p.path)
		}
	}
	stubs := runtimes.XcodeStubs(files)
	for i := range c.parts {
		if p := &c.parts[i]; p.kind == catalog.KindMachO && stubs[p.path] {
			p.runtime = runtimes.Launcher
		}
	}
}

// markCompilerLibrary classifies a placeholder, whose name may have been recorded before it was known as a compiler's.
func (p *part) markCompilerLibrary() {
	if runtimes.IsCompilerLibrary(p.stem) {
		p.runtime = runtimes.Compiler
	}
}

// exemption returns the reason why a program needs no line information in a product. It leaves out acceptances, which the report
// applies to all kinds of gaps.
func (g *program) exemption(product string) catalog.Exemption {
	pushedWithLines := g.debugPart() != nil && !g.main.from.isShipped()
	return exempt.Of(exempt.Binary{Product: product, System: g.isSystemFile(), Runtime: g.main.runtime, HasLines: pushedWithLines})
}

// isSystemFile reports whether a program belongs to the distribution in a container image. It doesn't if the team has pushed a file for it.
func (g *program) isSystemFile() bool {
	return !slices.ContainsFunc(g.parts, func(p *part) bool { return !catalog.IsSystemFile(p.path) })
}

// isRuntime reports whether a program comes with a toolchain or a base image.
func (g *program) isRuntime() bool {
	return g.isSystemFile() || g.exemption(g.main.from.Product) == catalog.ExemptRuntime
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
