//go:build linux && slow

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// shopSource reads an item after it has freed it, or through a null pointer if it has an argument.
const shopSource = `#include <execinfo.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

struct item { int count, cents; };

static inline int price_of(const struct item *item)
{
    return item->count * item->cents;
}

__attribute__((noinline)) int cart_total(const struct item *first, int shipping)
{
    int total = price_of(first);
    return total + shipping;
}

static void print_backtrace(int number)
{
    void *frames[16];
    backtrace_symbols_fd(frames, backtrace(frames, 16), 2);
    _exit(number);
}

int main(int argc, char **argv)
{
    struct item *cart = argc > 1 ? NULL : calloc(1, sizeof *cart);
    if (!cart)
        signal(SIGSEGV, print_backtrace);
    free(cart);
    int total = cart_total(cart, argc);
    return total > 0;
}
`

// TestBacktraces reads what glibc and AddressSanitizer print, with the command and on the page Find.
func TestBacktraces(t *testing.T) {
	t.Parallel()
	need(t, "gcc")
	n, dir := newCluster(t, 1, nil).nodes[0], t.TempDir()
	source := filepath.Join(dir, "shop.c")
	write(t, source, shopSource)
	crash := func(version string, flags []string, args ...string) (report string) {
		program := filepath.Join(dir, version, "shop")
		write(t, program, "")
		if r := command(t, "gcc", append(flags, "-w", "-g", "-O1", "-fdebug-prefix-map="+dir+"=/src/shop", "-Wl,--build-id", "-o", program, source)...); r.code != 0 {
			t.Fatalf("gcc %v: %s", flags, r.stderr)
		}
		mustRun(t, 0, "", "push", "--server", n.url(), "--product", "shop", "--version", version, "--sources", "--source-root", "/src/shop="+dir, program)
		report = program + ".txt"
		// The sanitizer of gcc 12 sometimes cannot start if the addresses are random.
		write(t, report, command(t, "env", append([]string{"ASAN_OPTIONS=symbolize=0:color=always", "setarch", "-R", program}, args...)...).stderr)
		return report
	}
	stacks := func(report, version, want string) {
		t.Helper()
		r := symkeep(t, "symbolicate", "--server", n.url(), "--product", "shop", "--version", version, report)
		if r.code != 0 || !regexp.MustCompile(`(?s)`+strings.ReplaceAll(want, " at ", ` at \S*/shop.c:`)).MatchString(r.stdout) {
			t.Errorf("stacks of %s = exit %d, want %q:\n%s%s", version, r.code, want, r.stdout, r.stderr)
		}
	}

	const interrupted = `print_backtrace at 22 .*price_of at 10 \[inlined\].*cart_total at 15 .*main at 32 `
	stacks(crash("pie", []string{"-fPIE", "-pie"}, "null"), "pie", interrupted)
	stacks(crash("fixed", []string{"-no-pie", "-rdynamic"}, "null"), "fixed", interrupted)
	report := crash("1.4", []string{"-fsanitize=address"})
	stacks(report, "1.4", `heap-use-after-free.*READ of size 4.*price_of at 10 .*cart_total at 15 .*main at 32 .*freed by.*main at 31 .*allocated by.*main at 28 `)

	text, err := os.ReadFile(report)
	if err != nil {
		t.Fatal(err)
	}
	t.Run("page", func(t *testing.T) { testPastedCrash(t, n, string(text)) })
}

// testPastedCrash pastes the report of a sanitizer into the page Find, and chooses the build if the report has no ids.
func testPastedCrash(t *testing.T, n *node, report string) {
	tab := browse(t)
	report = regexp.MustCompile(` \(BuildId: \w+\)`).ReplaceAllString(report, "")
	tab.do("paste", chromedp.EmulateViewport(1200, 1000), chromedp.Navigate(n.url()+"/ui/find"), chromedp.WaitVisible("#text"), chromedp.SetValue("#text", report),
		chromedp.Click(`//button[.="Find"]`), chromedp.WaitVisible("#stacks"))
	if page := tab.text("main"); strings.Contains(page, "cart_total") || !strings.Contains(page, "Which build crashed?") {
		t.Errorf("the page guesses the build:\n%s", page)
	}
	tab.take("which-build.png")
	tab.do("choose the build", chromedp.Click(`//a[.="shop 1.4"]`), chromedp.WaitVisible("#stacks mark"))
	if got := strings.TrimSpace(tab.text("#stacks mark")); got != "return item->count * item->cents;" {
		t.Errorf("the line of the crash = %q", got)
	}
	if all := evaluate[string](tab, `document.querySelector("#stacks").textContent`); !strings.Contains(all, "cart_total(cart, argc)") {
		t.Errorf("the collapsed frames lack the source line of main:\n%s", all)
	}
	tab.look("sanitizer", evaluate[string](tab, "location.href"), "item->count * item->cents", axeCore(t))
}
