package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/tools/txtar"

	"symkeep/internal/api"
	"symkeep/internal/testenv/memnet"
	"symkeep/node/nodetest/realnode"
)

// TestScripts runs the txtar files below testdata in virtual time, with their files in the current directory. A script has one
// command per line:
//
//	nodes N          start a cluster of the real nodes n1 to nN, which n1 leads
//	foreign          start a node of another cluster
//	exec ARGS...     run symkeep; an argument in quotes may hold blanks
//	status N         the last exit status
//	stdout REGEXP    matches what the last command wrote; ! negates
//	stderr REGEXP    the same
//	lines N          how many lines the last command wrote to standard output
//	json             every line of standard output is one JSON object
//	env NAME=VALUE   for the commands that follow
//	set NAME REGEXP  keep the first group of what standard output matches
//	stop NODE        stop a node, which remains a member; resume starts it again
//	sleep DURATION   let time pass
//	rot NODE         damage the replicas on a node
//	webhook STATUS   make $WEBHOOK respond with an HTTP status
//
// $SERVER is the address of n1, $SERVERS of all nodes, $DEAD of none, and $FOREIGN of the foreign node. $NAME is a value kept by set.
func TestScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txtar"), func(t *testing.T) {
			s := newScript(t, file)
			memnet.SimulateAlone(t, s.run)
		})
	}
}

// deadServer refuses connections: nobody listens on port 1, and no other test is
// given it.
const deadServer = "http://127.0.0.1:1"

// A script is one running txtar file.
type script struct {
	t       *testing.T
	file    string
	archive *txtar.Archive
	nodes   map[string]*realnode.Node
	webhook atomic.Int32 // the status of its responses
	env     map[string]string
	vars    map[string]string
	stdout  string
	stderr  string
	status  int
}

// newScript prepares what lives in real time.
func newScript(t *testing.T, file string) *script {
	archive, err := txtar.ParseFile(file)
	if err != nil {
		t.Fatal(err)
	}
	s := &script{file: file, archive: archive, nodes: map[string]*realnode.Node{}, env: map[string]string{}}
	webhook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close") // an idle socket would stop the virtual time
		w.WriteHeader(int(s.webhook.Load()))
	}))
	t.Cleanup(webhook.Close)
	s.vars = map[string]string{"DEAD": deadServer, "WEBHOOK": webhook.URL}
	t.Chdir(t.TempDir())
	return s
}

func (s *script) run(t *testing.T) {
	s.t = t
	s.writeFiles()
	for no, line := range strings.Split(string(s.archive.Comment), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if err := s.do(s.expand(line)); err != nil {
			t.Errorf("%s:%d: %s: %v\nstatus %d\nstdout: %s\nstderr: %s", s.file, no+1, line, err, s.status, s.stdout, s.stderr)
		}
	}
}

func (s *script) writeFiles() {
	for _, f := range s.archive.Files {
		path := filepath.FromSlash(f.Name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(s.expand(string(f.Data))), 0o644)); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *script) expand(text string) string {
	return os.Expand(text, func(name string) string {
		if v, ok := s.vars[name]; ok {
			return v
		}
		return "$" + name
	})
}

func (s *script) do(line string) error {
	want := true
	if rest, ok := strings.CutPrefix(line, "! "); ok {
		want, line = false, rest
	}
	verb, arg, _ := strings.Cut(line, " ")
	switch verb {
	case "exec":
		s.exec(words(arg))
	case "status":
		if strconv.Itoa(s.status) != arg {
			return fmt.Errorf("status %d, want %s", s.status, arg)
		}
	case "stdout", "stderr":
		text := map[string]string{"stdout": s.stdout, "stderr": s.stderr}[verb]
		if regexp.MustCompile("(?m)"+arg).MatchString(text) != want {
			return fmt.Errorf("match is %v, want %v", !want, want)
		}
	case "lines":
		if n := strings.Count(s.stdout, "\n"); strconv.Itoa(n) != arg {
			return fmt.Errorf("%d lines, want %s", n, arg)
		}
	case "json":
		return s.json()
	case "env":
		name, value, _ := strings.Cut(arg, "=")
		s.env[name] = value
	case "set":
		name, re, _ := strings.Cut(arg, " ")
		m := regexp.MustCompile("(?m)" + re).FindStringSubmatch(s.stdout)
		if len(m) < 2 {
			return errors.New("no match")
		}
		s.vars[name] = m[1]
	default:
		return s.operate(verb, arg)
	}
	return nil
}

// operate runs the commands that control the surroundings of symkeep.
func (s *script) operate(verb, arg string) error {
	switch verb {
	case "nodes":
		return s.startNodes(arg)
	case "foreign":
		s.vars["FOREIGN"] = realnode.Simulate(s.t).URL
	case "stop":
		return s.nodes[arg].Stop()
	case "resume":
		s.nodes[arg].Resume(s.t)
	case "sleep":
		duration, err := time.ParseDuration(arg)
		time.Sleep(duration)
		return err
	case "rot":
		return filepath.WalkDir(filepath.Join(s.nodes[arg].DataDir, "blobs"), damageBlob)
	case "webhook":
		status, err := strconv.ParseInt(arg, 10, 32)
		s.webhook.Store(int32(status))
		return err
	default:
		return errors.New("unknown command of the script")
	}
	return nil
}

func (s *script) startNodes(count string) error {
	size, err := strconv.Atoi(count)
	if err != nil {
		return err
	}
	var urls []string
	for _, n := range realnode.SimulateCluster(s.t, size) {
		s.nodes[n.Name] = n
		urls = append(urls, n.URL)
	}
	s.vars["SERVER"], s.vars["SERVERS"] = urls[0], strings.Join(urls, ",")
	s.writeFiles() // they may contain the addresses
	return nil
}

// damageBlob changes the last byte of a file, if it is a blob.
func damageBlob(path string, entry fs.DirEntry, err error) error {
	if err != nil || len(entry.Name()) != 2*sha256.Size {
		return err
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	content[len(content)-1]++
	return errors.Join(os.Chmod(path, 0o600), os.WriteFile(path, content, 0o600))
}

func (s *script) exec(args []string) {
	var stdout, stderr bytes.Buffer
	lookup := func(name string) (string, bool) {
		value, ok := s.env[name]
		return value, ok
	}
	time.Sleep(10 * time.Millisecond) // so that each command has its own timestamps
	ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Minute)
	defer cancel()
	ctx = context.WithValue(ctx, dialerKey{}, api.DialFunc(realnode.Network.DialContext))
	s.status = run(ctx, args, &stdout, &stderr, lookup)
	s.stdout, s.stderr = stdout.String(), stderr.String()
}

// json checks the promise of --json: objects only, one per line, events, and then
// at most one result.
func (s *script) json() error {
	lines := strings.Split(strings.TrimSuffix(s.stdout, "\n"), "\n")
	for i, line := range lines {
		var v map[string]any
		if err := json.Unmarshal([]byte(line), &v); err != nil {
			return fmt.Errorf("line %d: %q: %v", i+1, line, err)
		}
	}
	return nil
}

// words splits at blanks; double quotes keep them.
func words(line string) []string {
	out := []string{} // for nil, cobra would use the arguments of the test
	for _, m := range regexp.MustCompile(`"([^"]*)"|(\S+)`).FindAllStringSubmatch(line, -1) {
		out = append(out, m[1]+m[2])
	}
	return out
}
