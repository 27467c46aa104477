//go:build linux && slow

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"symkeep/docs"
)

// recipeBlocks returns the code blocks in a section of the recipes page.
func recipeBlocks(t *testing.T, heading string) (blocks []string) {
	t.Helper()
	page, err := docs.Files.ReadFile("recipes.md")
	_, section, found := strings.Cut(string(page), "\n## "+heading+"\n")
	if err != nil || !found {
		t.Fatalf("recipes.md has no section %q: %v", heading, err)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	for _, m := range regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, m[1])
	}
	return blocks
}

// followRecipe runs shell commands in a directory, with the variables of a CI job.
func followRecipe(t *testing.T, n *node, dir, commands string) string {
	t.Helper()
	r := command(t, "env", "-C", dir, "SYMKEEP_SERVER="+n.url(), "SYMKEEP_PRODUCT=device", "SYMKEEP_VERSION=1",
		"bash", "-ec", `symkeep() { "$0" "$@"; }; `+commands, bin)
	if r.code != 0 {
		t.Fatalf("%s\nexit %d:\n%s%s", commands, r.code, r.stdout, r.stderr)
	}
	return r.stdout + r.stderr
}

const firmwareSource = `static void host(int op, const void *arg) { /* semihosting */
  register int r0 __asm("r0") = op;
  register const void *r1 __asm("r1") = arg;
  __asm volatile("bkpt 0xab" : "+r"(r0) : "r"(r1) : "memory");
}
void reset(void) { host(4, "booted\n"); host(0x18, (void *)0x20026); }
__attribute__((section(".vectors"), used)) const void *const vectors[] = {(void *)0x20002000, reset};
`

func TestFirmwareRecipe(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"arm-none-eabi-gcc", "qemu-system-arm", "gdb-multiarch"} {
		need(t, tool)
	}
	dir, n, blocks := t.TempDir(), newCluster(t, 1, nil).nodes[0], recipeBlocks(t, "Firmware")
	note, commands := strings.TrimSpace(blocks[0]), blocks[1]
	write(t, filepath.Join(dir, "main.c"), firmwareSource)
	write(t, filepath.Join(dir, "firmware.ld"), `ENTRY(reset)
		MEMORY { RAM (rwx) : ORIGIN = 0x20000000, LENGTH = 8K  FLASH (rx) : ORIGIN = 0, LENGTH = 64K }
		SECTIONS { .text : { KEEP(*(.vectors)) *(.text* .rodata*) } >FLASH `+note+` .bss : { *(.bss*) } >RAM /DISCARD/ : { *(.note*) } }`)

	withoutID, _, _ := strings.Cut(strings.Replace(commands, "-Wl,--build-id", "", 1), "\n")
	if advice := followRecipe(t, n, dir, withoutID+"; ! symkeep check firmware.elf"); !strings.Contains(advice, note) {
		t.Errorf("the advice doesn't contain the recipe's line %q:\n%s", note, advice)
	}
	followRecipe(t, n, dir, commands)
	if image, err := os.ReadFile(filepath.Join(dir, "firmware.bin")); err != nil || len(image) > 1<<10 {
		t.Fatalf("the image has %d bytes, %v, want only the code and the note", len(image), err)
	}
	const boot = "qemu-system-arm -M mps2-an385 -nographic -nic none -monitor none -serial none -semihosting -kernel firmware.bin"
	if out := followRecipe(t, n, dir, boot); !strings.Contains(out, "booted") {
		t.Errorf("the image doesn't boot:\n%s", out)
	}
	const debug = `arm-none-eabi-strip firmware.elf; rm main.c
		DEBUGINFOD_URLS=$SYMKEEP_SERVER DEBUGINFOD_CACHE_PATH=$PWD/cache gdb-multiarch -nx -batch -iex 'set debuginfod enabled on' -ex 'list reset' firmware.elf`
	if out := followRecipe(t, n, dir, debug); !strings.Contains(out, `host(4, "booted\n")`) {
		t.Errorf("gdb doesn't show the source code:\n%s", out)
	}
}

// TestFirmwareFaults has code in flash memory, and code that the firmware copies to a lower address.
func TestFirmwareFaults(t *testing.T) {
	t.Parallel()
	need(t, "arm-none-eabi-gcc")
	dir, n := t.TempDir(), newCluster(t, 1, nil).nodes[0]
	write(t, filepath.Join(dir, "main.c"), `__attribute__((section(".itcm"), noinline)) void fast(volatile int *p) { *p = 1; }
		void reset(void) { fast(0); for (;;); }`)
	write(t, filepath.Join(dir, "firmware.ld"), `ENTRY(reset)
		MEMORY { ITCM (rx) : ORIGIN = 0x400, LENGTH = 8K  FLASH (rx) : ORIGIN = 0x60000000, LENGTH = 64K }
		SECTIONS { .text : { *(.text*) } >FLASH .note.gnu.build-id : { *(.note.gnu.build-id) } >FLASH .itcm : { *(.itcm) } >ITCM AT>FLASH }`)
	followRecipe(t, n, dir, recipeBlocks(t, "Firmware")[1])

	const report = "<err> os: ***** BUS FAULT *****\n<err> os: r14/lr:  0x60000003\n<err> os: Faulting instruction address (r15/pc): 0x00000400\n"
	write(t, filepath.Join(dir, "serial.log"), report)
	for _, tt := range []struct {
		input, want string
		code        int
	}{
		{"0x60000001", "reset at ", 0}, {filepath.Join(dir, "serial.log"), "fast at ", 0},
		{"0x400 0x70000000", "0x70000000 is outside firmware.elf", 1}, {"0x70000000", "the code of firmware.elf is at 0x400-", 1},
	} {
		r := symkeep(t, append(strings.Fields("symbolicate --product device --version 1 --server "+n.url()), strings.Fields(tt.input)...)...)
		if r.code != tt.code || !strings.Contains(r.stdout, tt.want) {
			t.Errorf("%s: exit %d, want %d and %q:\n%s%s", tt.input, r.code, tt.code, tt.want, r.stdout, r.stderr)
		}
	}

	tab := browse(t)
	paste := func(text string) {
		tab.do("paste", chromedp.Navigate(n.url()+"/ui/find"), chromedp.WaitVisible("#text"), chromedp.SendKeys("#text", text), chromedp.Click(`//button[.="Find"]`))
	}
	for text, want := range map[string]string{"0x60000000": "reset", "0x0000000060000000": "reset", report: "fast", "0x400 0x70000000": "is outside firmware.elf"} {
		paste(text)
		tab.do("choose the version", chromedp.WaitVisible(".choice input[name=product]"), chromedp.SendKeys(".choice input[name=product]", "device"),
			chromedp.SendKeys(".choice input[name=version]", "1"), chromedp.Click(".choice button"), shows("#stacks", want))
		tab.take("firmware-" + strings.Fields(want)[0] + ".png")
	}
	paste("goroutine 1 [running]:\nmain.main()\n example.org/svc/main.go:12 +0x1d\n")
	tab.do("read the explanation", shows("main", "already symbolicated"))
}

// Each module consists of two objects, so the second one's offsets are only in its relocations.
func TestKernelModuleSources(t *testing.T) {
	t.Parallel()
	need(t, "riscv64-linux-gnu-gcc")
	n := newCluster(t, 1, nil).nodes[0]
	builds := map[string][2]string{"riscv64 with gcc": {"riscv64-linux-gnu-gcc", "riscv64-linux-gnu-ld"}}
	for _, arch := range []string{"riscv64", "powerpc", "mips64", "mips64el", "loongarch64"} {
		builds[arch] = [2]string{need(t, "clang-19") + " --target=" + arch + "-linux-gnu", need(t, "ld.lld-19")}
	}
	for name, tools := range builds {
		dir := t.TempDir()
		write(t, filepath.Join(dir, "regs.h"), "static inline int peek(volatile int *p) { return *p + 1; }\n")
		write(t, filepath.Join(dir, "io.c"), "#include \"regs.h\"\nint poll(int *p) { int n = 0; while (peek(p)) n++; return n; }\n")
		write(t, filepath.Join(dir, "main.c"), `const char license[] __attribute__((section(".modinfo"))) = "license=GPL";
			int poll(int *p); int init_module(int *p) { return poll(p) + poll(p + 1); }`)
		followRecipe(t, n, dir, fmt.Sprintf("%s -O2 -g -c main.c io.c; mkdir drivers; %s -r --build-id=sha1 main.o io.o -o drivers/drv.ko;", tools[0], tools[1])+
			strings.Replace(recipeBlocks(t, "Linux kernel and modules")[0], " vmlinux ", " ", 1))
		module := filepath.Join(dir, "drivers", "drv.ko")
		sources := strings.Fields(command(t, need(t, "llvm-dwarfdump-19"), "--show-sources", module).stdout)
		if !slices.Contains(sources, filepath.Join(dir, "io.c")) || len(sources) < 3 {
			t.Fatalf("%s: llvm-dwarfdump lists %q, want three files", name, sources)
		}
		for _, source := range sources {
			want, _ := os.ReadFile(source)
			status, got := get(t, n, fmt.Sprintf("/buildid/%x/source%s", buildIDOf(module), filepath.Clean(source)))
			if status != http.StatusOK || string(got) != string(want) {
				t.Errorf("%s: %s = status %d, %q, want its content", name, source, status, got)
			}
		}
	}
}

func TestUEFIRecipe(t *testing.T) {
	t.Parallel()
	need(t, "gcc")
	dir, n := t.TempDir(), newCluster(t, 1, nil).nodes[0]
	const build = `mkdir build; echo 'int efi_main(void) { return 1; }' | gcc -g -fpic -shared -nostdlib -Wl,--build-id,-e,efi_main -xc - -o build/boot.so
		objcopy -j .text -j .dynamic --target efi-app-x86_64 build/boot.so build/boot.efi; ! symkeep check --require lines build`
	if advice := followRecipe(t, n, dir, build); !strings.Contains(advice, "--exclude '*.efi'") {
		t.Errorf("the advice doesn't lead to the recipe:\n%s", advice)
	}
	followRecipe(t, n, dir, recipeBlocks(t, "UEFI")[0]+"symkeep release accept device boot.efi; symkeep release check device 1 build")
}

func TestShippedKernelIsGap(t *testing.T) {
	t.Parallel()
	need(t, "gcc")
	dir, n := t.TempDir(), newCluster(t, 1, nil).nodes[0]
	write(t, filepath.Join(dir, "Image"), strings.Repeat("\x00", 0x38)+"ARM\x64"+strings.Repeat("\x01", 1000))
	const ship = `mkdir dist; echo 'int main(void) { return 0; }' | gcc -g -Wl,--build-id -xc - -o dist/app; mv Image dist
		symkeep push dist; ! symkeep release check device 1 dist`
	if out := followRecipe(t, n, dir, ship); !strings.Contains(out, "Linux kernel") || !strings.Contains(out, "vmlinux") {
		t.Errorf("the check doesn't report the kernel:\n%s", out)
	}
	followRecipe(t, n, dir, "symkeep release accept device Image; symkeep release check device 1 dist")
}
