package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"symkeep/internal/auth/nodeauth"
	"symkeep/node/nodetest/realnode"
)

// A screen is a pseudo terminal of 80 columns on which the program runs.
type screen struct {
	t     *testing.T
	cmd   *exec.Cmd
	keys  *os.File
	in    *bufio.Reader
	shown strings.Builder
}

func onScreen(t *testing.T, cmd *exec.Cmd) *screen {
	t.Helper()
	keys, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip("no pseudo terminal here")
	}
	t.Cleanup(func() { keys.Close() })
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fd := int(keys.Fd())
	must(unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	must(unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 80}))
	no, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	must(err)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", no), os.O_RDWR|unix.O_NOCTTY, 0)
	must(err)
	defer tty.Close()
	cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
	cmd.Env = append(cmd.Env, "NO_COLOR=1")
	must(cmd.Start())
	hang := time.AfterFunc(2*time.Minute, func() { cmd.Process.Kill() })
	t.Cleanup(func() { hang.Stop(); cmd.Process.Kill() })
	return &screen{t: t, cmd: cmd, keys: keys, in: bufio.NewReader(keys)}
}

// await reads until the screen shows a text.
func (s *screen) await(text string) {
	s.t.Helper()
	for !strings.HasSuffix(s.shown.String(), text) {
		b, err := s.in.ReadByte()
		if err != nil {
			s.t.Fatalf("the screen shows %q, want %q", &s.shown, text)
		}
		s.shown.WriteByte(b)
	}
}

// echoes reports whether the terminal shows what the user types.
func (s *screen) echoes() bool {
	state, err := unix.IoctlGetTermios(int(s.keys.Fd()), unix.TCGETS)
	return err == nil && state.Lflag&unix.ECHO != 0
}

// awaitSecretPrompt waits until the program has printed the prompt and turned off the echo.
func (s *screen) awaitSecretPrompt(prompt string) {
	s.t.Helper()
	s.await(prompt)
	for end := time.Now().Add(time.Minute); s.echoes(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatal("the terminal would show the secret")
		}
	}
}

// end waits for the program, and returns everything that the screen has shown.
func (s *screen) end(status int) string {
	s.t.Helper()
	io.Copy(&s.shown, s.in) // ends with an error when the program has closed the terminal
	s.cmd.Wait()
	if got := s.cmd.ProcessState.ExitCode(); got != status {
		s.t.Errorf("exit status %d, want %d:\n%s", got, status, &s.shown)
	}
	return strings.ReplaceAll(s.shown.String(), "\r\n", "\n")
}

func TestLoginOnTerminal(t *testing.T) {
	t.Parallel()
	server, p := newGuardedServer(t, nodeauth.Single(nodeauth.NewKey())), newPerson(t)
	start := func(answer string) *screen {
		s := onScreen(t, program(t, t.TempDir(), []string{"SYMKEEP_CONFIG_DIR=" + p.dir}, "login", server.URL))
		s.await(server.keys.Fingerprint())
		s.await("[y/N] ")
		fmt.Fprintln(s.keys, answer)
		return s
	}
	if shown := start("").end(1); strings.Contains(shown, "Token") {
		t.Errorf("asked for a token after a no:\n%s", shown)
	}

	s := start("y")
	s.awaitSecretPrompt("Token: ")
	s.cmd.Process.Signal(os.Interrupt)
	if s.end(1); !s.echoes() {
		t.Error("the echo is off after an interrupt")
	}

	s = start("y")
	s.awaitSecretPrompt("Token: ")
	fmt.Fprintln(s.keys, server.token)
	if shown := s.end(0); strings.Contains(shown, server.token) {
		t.Errorf("the screen shows the token:\n%s", shown)
	}
	p.run(0, "there are no tokens", "token", "list")
}

// TestLinkOnTerminal expects a link without credentials before the verdict, and none in the report that a script reads.
func TestLinkOnTerminal(t *testing.T) {
	t.Parallel()
	n, dir := realnode.Shared(t), t.TempDir()
	args := []string{"push", "--server", strings.Replace(n.URL, "//", "//me:secret@", 1), "--product", "linked", "--version", "1", writeSym(t, dir)}
	shown := onScreen(t, program(t, dir, nil, args...)).end(0)
	link := fmt.Sprintf(" %s/ui/packages/%s\n", n.URL, lastPackage(t, n, "linked").ID)
	if _, report, _ := strings.Cut(shown, link); !strings.Contains(report, "verdict: ") {
		t.Errorf("push on a terminal shows:\n%s\nwant the verdict after%s", shown, link)
	}
	if out, err := program(t, dir, nil, args...).Output(); err != nil || strings.Contains(string(out), "/ui/") {
		t.Errorf("push into a pipe = %v:\n%s\nwant no link", err, out)
	}
}

// TestTablesOnTerminal expects that tables fit 80 columns, also with long names.
func TestTablesOnTerminal(t *testing.T) {
	t.Parallel()
	n, dir := realnode.Start(t), t.TempDir()
	env := []string{"SYMKEEP_SERVER=" + n.URL}
	for _, line := range []string{
		"push --product terminal-emulator --version 2.4.48-nightly --label branch=feature/ligatures " + writeSym(t, dir),
		"token create --role pusher --product terminal-emulator --product launcher --expires 90d nightly-builds",
	} {
		if out, err := program(t, dir, env, strings.Fields(line)...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", line, err, out)
		}
	}
	for line, want := range map[string]string{
		"package list": "2.4.48-nightly", "token list": "nightly-builds", "findings": "ELF-DWO",
		"cluster status": "n1", "cluster members": "n1", "cluster repl status": "n1", "cluster check": "LEVEL",
	} {
		shown, _, _ := strings.Cut(onScreen(t, program(t, dir, env, strings.Fields(line)...)).end(0), "\n\n")
		if !strings.Contains(shown, want) || widest(shown) > 80 {
			t.Errorf("%s shows %d columns, want at most 80 and %q:\n%s", line, widest(shown), want, shown)
		}
	}
}

func widest(text string) (columns int) {
	for line := range strings.SplitSeq(text, "\n") {
		columns = max(columns, len(line))
	}
	return columns
}
