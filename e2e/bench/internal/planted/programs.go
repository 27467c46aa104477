//go:build linux

// Package planted has programs with known bugs. It lets each bug crash in several builds, and compares the groups and causes that
// symkeep reports with the bugs.
package planted

import (
	"path"
	"strings"
)

// A Set is a group of programs that are scored together. Held-out programs were written after the rules were tuned on the others, and
// docs/benchmarks.md records their first result.
type Set string

// The library sets test grouping with third-party C++ libraries. The deployment sets cover other runtimes, containers and Crashpad, and
// also declare the line and the message of each bug.
const (
	libraries         Set = "library"
	heldOutLibraries  Set = "held-out library"
	deployment        Set = "deployment"
	heldOutDeployment Set = "held-out deployment"
)

// Sets lists the sets in the order of the report.
var Sets = []Set{libraries, heldOutLibraries, deployment, heldOutDeployment}

// An environment determines how a program runs and what writes its dump.
type environment int

const (
	onHost      environment = iota
	inContainer             // the second run of each bug is PID 1 of a new PID namespace
	withCrashpad
	inWine
)

// A program is a source file in testdata. Its commands are for the shell.
type program struct {
	file    string
	set     Set
	runs    environment
	libcxx  bool   // use clang and libc++ for all builds
	headers string // folders of /usr/include that it uses from another path, as a project does with its copy of a library
	flags   string // for the compiler
	clang   string // further flags for clang, each after a blank
	shipped string // libraries that lie next to the program, and are pushed with it
}

const jdk = "/usr/lib/jvm/default-java"

var programs = []program{
	{file: "headers.cc", set: libraries, headers: "nlohmann fmt boost"},
	{file: "qt.cc", set: libraries, flags: "-fPIC -fstack-protector-strong $(pkg-config --cflags --libs Qt5Core)"},
	{file: "python.cc", set: libraries, flags: "-I/usr/include/python3.11d -lpython3.11d", shipped: "/usr/lib/*/libpython3.11d.so.1.0"},
	{file: "jni.cc", set: libraries, flags: "-I" + jdk + "/include -I" + jdk + "/include/linux push/libjvm.so", shipped: jdk + "/lib/server/libjvm.so"},
	{file: "windows.cc", set: libraries, runs: inWine},
	{file: "models.cc", set: heldOutLibraries, headers: "eigen3/Eigen rapidjson stb spdlog yaml-cpp", flags: "$(pkg-config --cflags --libs spdlog yaml-cpp)",
		clang: " -fdelayed-template-parsing"}, // RapidJSON 1.1 has an invalid template that nobody uses
	{file: "scripts.cc", set: heldOutLibraries, flags: "$(pkg-config --cflags --libs glib-2.0) -I/usr/include/lua5.4 -l:liblua5.4.a -l:libsqlite3.a"},

	{file: "libcxx.cc", set: deployment, libcxx: true},
	{file: "container.cc", set: deployment, runs: inContainer},
	{file: "crashpad.cc", set: deployment, runs: withCrashpad, flags: "-lz"},
	{file: "orders.go", set: deployment},
	{file: "checkout.rs", set: deployment, runs: inContainer},
	{file: "ledger.cc", set: heldOutDeployment, runs: inContainer, libcxx: true},
	{file: "viewer.cc", set: heldOutDeployment, runs: withCrashpad},
	{file: "stock.go", set: heldOutDeployment},
	{file: "queue.rs", set: heldOutDeployment, runs: inContainer},
}

func (p program) name() string { return strings.TrimSuffix(p.file, path.Ext(p.file)) }

// sourceName returns the name under which the source file is compiled.
func (p program) sourceName() string { return "app" + path.Ext(p.file) }

// Builds is the number of builds of each program. They differ in the compiler, its optimization, and the numbers of all lines.
const Builds = 3

// compile returns the commands that leave the files of a build in the folder push.
func (p program) compile(build int) string {
	switch {
	case path.Ext(p.file) == ".rs":
		return p.compileRust(build)
	case path.Ext(p.file) == ".go":
		return "CGO_ENABLED=0 go build " + [Builds]string{"-gcflags='-N -l'", "-trimpath", "-buildmode=pie"}[build] + " -o push/" + p.name() + " app.go"
	case p.runs == inWine:
		return `printf 'EXPORTS\n_CxxThrowException\n' >vc.def
			llvm-dlltool-19 -m i386:x86-64 -D vcruntime140.dll -d vc.def -l vc.lib
			clang-19 --target=x86_64-pc-windows-msvc -w -g -gcodeview ` + [Builds]string{"-O0", "-O1", "-O2"}[build] + ` -c app.cc -o app.obj
			L=/usr/x86_64-w64-mingw32/lib
			lld-link-19 /debug /nodefaultlib /noimplib /entry:main app.obj vc.lib $L/libkernel32.a $L/libucrtbase.a $L/libdbghelp.a /out:push/app.exe`
	}
	compilers := [Builds]string{"g++ -O0", "g++ -O2", "clang++-19 -O2" + p.clang}
	if p.libcxx {
		const clang = "clang++-19 -stdlib=libc++"
		compilers = [Builds]string{clang + " -O0", clang + " -O2", clang + " -O2 -static-libstdc++"}
	}
	return `mkdir copies
		for h in ` + p.headers + `; do ln -s /usr/include/$h copies; done
		for l in ` + p.shipped + `; do ln -s $l push; done
		` + compilers[build] +
		` -std=c++17 -g -w -pthread -Icopies -Wl,--build-id,-rpath,'$ORIGIN' app.cc -o push/` + p.name() + " " + p.flags
}

// cargoManifest is the Cargo.toml of all Rust programs.
const cargoManifest = `package = { name = "app", version = "1.0.0", edition = "2021" }
bin = [{ name = "app", path = "app.rs" }]
dependencies.tokio = { version = "1", features = ["rt-multi-thread", "sync", "time"] }
profile.dev = { panic = "abort" }
profile.release = { panic = "abort", debug = true }
profile.lto = { inherits = "release", lto = true }
`

// compileRust builds with Debian's crates. The first build uses Debian's compiler, and the others use the one on the PATH, which may be
// newer. The programs share a target directory, so tokio is compiled only once for each profile.
func (p program) compileRust(build int) string {
	cargo := [Builds]string{"PATH=/usr/bin cargo build", "cargo build --release", "cargo build --profile lto"}[build]
	output := [Builds]string{"debug", "release", "lto"}[build]
	return `echo '` + cargoManifest + `' >Cargo.toml
		` + cargo + ` --quiet --offline --target-dir ../../cargo-target \
			--config 'source.crates-io.replace-with="debian"' --config 'source.debian.directory="/usr/share/cargo/registry"'
		cp ../../cargo-target/` + output + `/app push/` + p.name()
}

// crash returns the commands that trigger a bug, and leave a dump whose name begins with core. run is 0 or 1.
func (p program) crash(bug, run string) string {
	command := "push/" + p.name() + " " + bug + " " + run
	dumpCore := "ulimit -c unlimited; ulimit -s 1024; MALLOC_ARENA_MAX=1 GOTRACEBACK=crash exec " + command
	switch {
	case p.runs == inWine:
		return "exec setarch --addr-no-randomize wine push/app.exe " + bug // with random addresses, Debian's Wine sometimes fails to start
	case p.runs == withCrashpad:
		return command + " || mv db/*/*.dmp core"
	case p.runs == inContainer && run == "1":
		// unshare kills itself with the signal of its child, and must not overwrite the child's core dump.
		return "ulimit -S -c 0; exec unshare --map-root-user --pid --fork sh -c '" + dumpCore + "'"
	}
	return dumpCore
}
