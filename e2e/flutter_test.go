//go:build linux && slow

package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
)

// The uncaught exception passes through an inlined call, a closure, Dart's own library, async functions and a deferred library.
const (
	dartMain = `import 'prices.dart' deferred as prices;

@pragma('vm:never-inline')
Future<int> total(List<String> items) async {
  await prices.loadLibrary();
  return [1].map((x) => prices.price(items) + x).first;
}

void main(List<String> items) async {
  print(await total(items));
}
`
	dartPrices = `@pragma('vm:prefer-inline')
void check(List<String> items) {
  if (items.isEmpty) throw StateError(%q);
}

@pragma('vm:never-inline')
int price(List<String> items) {
  check(items);
  return items.length;
}
`
	// dartBuild compiles as `flutter build apk --split-debug-info` does. full.so has the same program with its debug information.
	dartBuild = `cd "$0"; sdk=$1; out=$2; mkdir -p $out/symbols $out/lib/x86_64 $out/ios
"$sdk/bin/dartaotruntime" "$sdk/bin/snapshots/gen_kernel_aot.dart.snapshot" --platform "$sdk/lib/_internal/vm_platform_product.dill" --aot -o app.dill main.dart
snapshot() { "$sdk/bin/utils/gen_snapshot" "$@" app.dill; }
snapshot --snapshot_kind=app-aot-elf --elf=$out/lib/x86_64/libapp.so --strip --dwarf-stack-traces --loading_unit_manifest=units.json \
  --save-debugging-info=$out/symbols/app.android-x64.symbols
snapshot --snapshot_kind=app-aot-elf --elf=$out/full.so
snapshot --snapshot_kind=app-aot-assembly --assembly=app.S --dwarf-stack-traces --save-debugging-info=$out/ios/app.ios-arm64.symbols
cd $out; bsdtar --format zip -cf app.apk lib`
)

var dartCall = regexp.MustCompile(`(?m)^#\d+ +(.+) \((.+?):(\d+)(?::\d+)?\)$`)

// A dartApp is one build of the program.
type dartApp struct {
	apk, symbols, iosSymbols string
	trace                    string   // what the shipped library prints
	calls                    []string // what the build with debug information prints
}

func buildDartApp(t *testing.T, dir, name, comment, message string) dartApp {
	t.Helper()
	need(t, "bsdtar")
	sdk := needCached(t, "dart")
	write(t, filepath.Join(dir, "main.dart"), comment+dartMain)
	write(t, filepath.Join(dir, "prices.dart"), fmt.Sprintf(dartPrices, message))
	if r := command(t, "sh", "-ec", dartBuild, dir, sdk, name); r.code != 0 {
		t.Fatalf("build: exit %d:\n%s%s", r.code, r.stdout, r.stderr)
	}
	out := filepath.Join(dir, name)
	crash := func(library string) string { return command(t, sdk+"/bin/dartaotruntime", out+library).stderr }
	app := dartApp{apk: out + "/app.apk", symbols: out + "/symbols", iosSymbols: out + "/ios", trace: crash("/lib/x86_64/libapp.so")}
	for _, m := range dartCall.FindAllStringSubmatch(crash("/full.so"), -1) {
		app.calls = append(app.calls, fmt.Sprintf("%s %s:%s", m[1], m[2], m[3]))
	}
	if len(app.calls) < 5 {
		t.Fatalf("the program printed the calls %q", app.calls)
	}
	return app
}

// symbolicatedCalls returns the calls in the first stack of a text, and whether they are certain.
func symbolicatedCalls(t *testing.T, n *node, text string, flags ...string) (calls []string, certain bool) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "crash.txt")
	write(t, path, text)
	var stacks api.Stacks
	r := mustRun(t, 0, "", append([]string{"symbolicate", "--json", "--server", n.url(), path}, flags...)...)
	if err := json.Unmarshal([]byte(r.stdout), &stacks); err != nil {
		t.Fatal(err)
	}
	certain = true
	for _, f := range stacks.Threads[0].Frames {
		for _, p := range append(f.Inlines, f.Place) {
			calls = append(calls, fmt.Sprintf("%s %s:%d", p.Function, p.File, p.Line))
		}
		certain = certain && f.Certain()
	}
	return calls, certain
}

func TestFlutter(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	app := buildDartApp(t, dir, "1", "", "empty cart")
	n := newCluster(t, 1, nil).nodes[0]
	pushing := func(product, version string, paths ...string) []string {
		return append([]string{"push", "--json", "--server", n.url(), "--product", product, "--version", version, "--require", "lines"}, paths...)
	}
	if pushed := good(t, mustRun(t, 0, "", pushing("shop", "1", app.symbols, app.apk)...)); warningCodes(pushed) != nil {
		t.Errorf("the push has warnings: %+v", pushed.Files)
	}
	mustRun(t, 0, "", "release", "check", "--server", n.url(), "shop", "1", app.apk)
	if got, certain := symbolicatedCalls(t, n, app.trace); !slices.Equal(got, app.calls) || !certain {
		t.Errorf("calls = %q, certain %t, want %q", got, certain, app.calls)
	}
	wantStacks(t, n, app.trace, 0, `shop 1: uncaught exception "Bad state: empty cart"\nin check, prices.dart:3`)

	other := buildDartApp(t, dir, "other", "", "no items")
	mustRun(t, 3, "", "release", "check", "--server", n.url(), "shop", "1", other.apk)
	mustRun(t, 3, "", pushing("forgot", "1", other.apk)...)

	// A comment changes neither the code nor its build ID.
	moved := buildDartApp(t, dir, "2", "// A comment.\n", "empty cart")
	pushed := good(t, mustRun(t, 0, "", pushing("shop", "2", moved.symbols, moved.apk)...))
	if got := warningCodes(pushed); !slices.Equal(slices.Compact(got), []string{"GEN-OTHER-LINES"}) {
		t.Errorf("warnings about moved lines = %q", got)
	}
	for version, want := range map[string][]string{"1": app.calls, "2": moved.calls} {
		if got, certain := symbolicatedCalls(t, n, moved.trace, "--version", version); !slices.Equal(got, want) || !certain {
			t.Errorf("calls in version %s = %q, certain %t, want %q", version, got, certain, want)
		}
	}
	if _, certain := symbolicatedCalls(t, n, moved.trace); certain {
		t.Error("the lines are certain although two versions disagree")
	}

	if r := symkeep(t, "check", app.iosSymbols); !regexp.MustCompile(`App\.framework\.dSYM`).MatchString(r.stdout + r.stderr) {
		t.Errorf("the advice for iOS does not name the dSYM:\n%s%s", r.stdout, r.stderr)
	}
}

// Crashlytics shows no header, and for iOS no linked addresses either.
func TestFlutterInCrashlytics(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	sdk, otherDir := needCached(t, "dart"), t.TempDir()
	app := buildDartApp(t, dir, "1", "", "empty cart")
	n := newCluster(t, 1, nil).nodes[0]
	// A build with more data stands for another architecture, whose code also starts at another address.
	buildDartApp(t, otherDir, "1", "", strings.Repeat("long message ", 2000))
	command(t, sdk+"/bin/utils/gen_snapshot", "--snapshot_kind=app-aot-elf", "--elf="+otherDir+"/libapp.so", "--dwarf-stack-traces",
		"--save-debugging-info="+app.symbols+"/app.android-arm64.symbols", otherDir+"/app.dill")
	mustRun(t, 0, "", "push", "--server", n.url(), "--product", "android", "--version", "1", app.symbols)
	var android string
	for _, m := range regexp.MustCompile(`(#\d+) abs \w+ (.*)`).FindAllStringSubmatch(app.trace, -1) {
		android += fmt.Sprintf("       at .    %s abs 0 %s(.java)\n", m[1], m[2])
	}

	library := filepath.Join(dir, "App") // it has the same ID as the ELF file
	command(t, sdk+"/bin/utils/gen_snapshot", "--snapshot_kind=app-aot-macho-dylib", "--macho="+library, "--dwarf-stack-traces", dir+"/app.dill")
	mustRun(t, 0, "", "push", "--server", n.url(), "--product", "ios", "--version", "1", "--allow", "GEN-NOLINES", library)
	ios := "Fatal Exception: FlutterError\n"
	for i, m := range regexp.MustCompile(`(#\d+ abs \w+) .*(_kDart.*)`).FindAllStringSubmatch(command(t, sdk+"/bin/dartaotruntime", library).stderr, -1) {
		ios += fmt.Sprintf("%d  ???        0x0 (null).    %s %s\n", i, m[1], m[2])
	}
	for product, text := range map[string]string{"android": android, "ios": ios} {
		if got, certain := symbolicatedCalls(t, n, text, "--product", product, "--version", "1"); !slices.Equal(got, app.calls) || !certain {
			t.Errorf("calls on %s = %q, certain %t, want %q", product, got, certain, app.calls)
		}
	}
}
