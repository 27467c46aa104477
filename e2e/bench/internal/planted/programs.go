//go:build linux

// Package planted has programs with known bugs. It lets each bug crash in several builds, and compares the groups and causes that
// symkeep reports with the bugs.
package planted

// A program is a source file in testdata. Its commands are for the shell.
type program struct {
	name    string
	heldOut bool   // it was written after the rules were tuned. docs/benchmarks.md has its first result
	headers string // folders of /usr/include that it uses from another path, as a project does with its copy of a library
	flags   string // for the compiler
	clang   string // further flags for clang, each after a blank
	shipped string // libraries that lie next to the program, and are pushed with it
	windows bool
}

const jdk = "/usr/lib/jvm/default-java"

var programs = []program{
	{name: "headers", headers: "nlohmann fmt boost"},
	{name: "qt", flags: "-fPIC -fstack-protector-strong $(pkg-config --cflags --libs Qt5Core)"},
	{name: "python", flags: "-I/usr/include/python3.11d -lpython3.11d", shipped: "/usr/lib/*/libpython3.11d.so.1.0"},
	{name: "jni", flags: "-I" + jdk + "/include -I" + jdk + "/include/linux push/libjvm.so", shipped: jdk + "/lib/server/libjvm.so"},
	{name: "windows", windows: true},
	{name: "models", heldOut: true, headers: "eigen3/Eigen rapidjson stb spdlog yaml-cpp", flags: "$(pkg-config --cflags --libs spdlog yaml-cpp)",
		clang: " -fdelayed-template-parsing"}, // RapidJSON 1.1 has an invalid template that nobody uses
	{name: "scripts", heldOut: true, flags: "$(pkg-config --cflags --libs glib-2.0) -I/usr/include/lua5.4 -l:liblua5.4.a -l:libsqlite3.a"},
}

// Builds is the number of builds of each program. They differ in the compiler, its optimization, and the numbers of all lines.
const Builds = 3

// compile returns the commands that leave the files of a build in the folder push.
func (p program) compile(build int) string {
	if p.windows {
		return `printf 'EXPORTS\n_CxxThrowException\n' >vc.def
			llvm-dlltool-19 -m i386:x86-64 -D vcruntime140.dll -d vc.def -l vc.lib
			clang-19 --target=x86_64-pc-windows-msvc -w -g -gcodeview ` + [Builds]string{"-O0", "-O1", "-O2"}[build] + ` -c app.cc -o app.obj
			L=/usr/x86_64-w64-mingw32/lib
			lld-link-19 /debug /nodefaultlib /noimplib /entry:main app.obj vc.lib $L/libkernel32.a $L/libucrtbase.a $L/libdbghelp.a /out:push/app.exe`
	}
	return `mkdir copies
		for h in ` + p.headers + `; do ln -s /usr/include/$h copies; done
		for l in ` + p.shipped + `; do ln -s $l push; done
		` + [Builds]string{"g++ -O0", "g++ -O2", "clang++-19 -O2" + p.clang}[build] +
		` -std=c++17 -g -w -pthread -Icopies -Wl,--build-id,-rpath,'$ORIGIN' app.cc -o push/` + p.name + " " + p.flags
}

// crash returns the commands that let the bug $1 crash in the run $2, and leave a dump whose name begins with core.
func (p program) crash() string {
	if p.windows {
		return `exec setarch --addr-no-randomize wine push/app.exe $1` // with random addresses, Debian's Wine sometimes fails to start
	}
	return `ulimit -c unlimited; ulimit -s 1024; MALLOC_ARENA_MAX=1 exec push/` + p.name + ` $1 $2`
}
