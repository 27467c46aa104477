// Package childtest lets a test program run itself as the child process of a node. The child can also misbehave.
package childtest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

// childArg is the first argument of a child.
const childArg = "misbehaving-validator"

// Main runs the tests of a package or, in a child process, childMain, which is child.Main. It returns the exit status.
func Main(m *testing.M, childMain func(context.Context, io.Reader, io.Writer) error) int {
	if len(os.Args) > 2 && os.Args[1] == childArg {
		if done, status := misbehave(os.Args[2]); done {
			return status
		}
		if err := childMain(context.Background(), input(os.Args[2]), os.Stdout); err != nil {
			return 1
		}
		return 0
	}
	os.Setenv("GORACE", os.Getenv("GORACE")+" atexit_sleep_ms=0") // children would sleep a second each
	return m.Run()
}

// Command returns the command for a child that misbehaves as the content of the file says, see misbehave. If the file does
// not exist, the child runs its job.
func Command(t *testing.T, file string) []string {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return []string{exe, childArg, file}
}

// input returns the request for the child. With the behavior "die on TEXT", the child crashes when it reads TEXT, and Starts counts it.
func input(file string) io.Reader {
	behaviour, _ := os.ReadFile(file)
	text, ok := bytes.CutPrefix(behaviour, []byte("die on "))
	if !ok {
		return os.Stdin
	}
	if err := os.WriteFile(fmt.Sprint(file, ".started.", os.Getpid()), nil, 0o600); err != nil {
		panic(err)
	}
	return fatalInput(text)
}

// Starts returns how many children have started with the behavior "die on TEXT" in a file.
func Starts(file string) int {
	started, _ := filepath.Glob(file + ".started.*")
	return len(started)
}

type fatalInput []byte

func (text fatalInput) Read(p []byte) (int, error) {
	n, err := os.Stdin.Read(p)
	if bytes.Contains(p[:n], text) {
		panic("read the fatal text")
	}
	return n, err
}

// misbehave does what the content of the file says. It returns false if the child should run its job.
func misbehave(file string) (done bool, status int) {
	behaviour, _ := os.ReadFile(file)
	switch string(behaviour) {
	case "exit":
		fmt.Fprintln(os.Stderr, "no mood for this")
		return true, 1
	case "kill once":
		os.Remove(file)
		fallthrough
	case "kill":
		p, _ := os.FindProcess(os.Getpid())
		p.Kill()
		time.Sleep(time.Hour)
	case "hang":
		time.Sleep(time.Hour)
	case "hang once": // reports one file, replaces the behavior with its process ID, and hangs
		fmt.Println(`{"file":{"no":0}}`)
		if err := os.WriteFile(file, fmt.Append(nil, os.Getpid()), 0o600); err != nil {
			return true, 1
		}
		time.Sleep(time.Hour)
	case "count": // reports progress forever, like the validation of a huge package
		for checked := 1; ; checked++ {
			if _, err := fmt.Printf(`{"checked":%d}`+"\n", checked); err != nil {
				return true, 1
			}
			time.Sleep(100 * time.Millisecond)
		}
	case "sleep": // ends by itself, because the test does not end it
		time.Sleep(8 * time.Second)
		return true, 0
	case "orphan": // starts a process that has its output open
		sleeper := file + ".sleep"
		if os.WriteFile(sleeper, []byte("sleep"), 0o600) != nil {
			return true, 1
		}
		c := exec.Command(os.Args[0], childArg, sleeper)
		c.Stdout = os.Stdout
		if err := c.Start(); err != nil {
			return true, 1
		}
		time.Sleep(time.Hour)
	case "refuse": // answers with an error
		fmt.Println(`{"done":{"error":"not today"}}`)
		return true, 0
	case "silent": // ends without an answer
		return true, 0
	case "chatter": // answers without end
		for {
			if _, err := fmt.Println(`{"file":{"no":0}}`); err != nil {
				return true, 1
			}
		}
	case "hungry": // uses more and more memory
		var eaten [][]byte
		for {
			b := make([]byte, 16<<20)
			for i := 0; i < len(b); i += 4096 {
				b[i] = 1
			}
			eaten = append(eaten, b)
			runtime.KeepAlive(eaten)
		}
	}
	return false, 0
}
