//go:build linux && slow

package e2e

import (
	"errors"
	"html"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// printedCommand matches a command in the HTML of a page, also inside a step of a CI job.
var printedCommand = regexp.MustCompile(`(?:<code>|<pre[^>]*>(?:- (?:\w+: )?|sh &#39;)?)symkeep ([^<\n]*)`)

// ciVariable matches the variables of CI systems in a command.
var ciVariable = regexp.MustCompile(`"\$[^"]*"`)

// TestPageCommands runs every command that the pages print, in a new cluster that has lost a node.
func TestPageCommands(t *testing.T) {
	t.Parallel()
	need(t, "gcc")
	c := newCluster(t, 3, nil)
	n, dead := c.leader(), c.others(c.leader())[0]
	e := explaining{dir: t.TempDir(), ids: map[string]string{}}
	e.compile(t, "hello", "commands")
	token := filepath.Join(t.TempDir(), "token")
	write(t, token, mustRun(t, 0, "", "token", "create", "--server", n.url(), "--role", "operator", "admin").stdout)
	dead.kill()
	eventually(t, "the page names the next step", func() error {
		if _, page := get(t, n, "/ui/cluster"); !strings.Contains(string(page), "cluster remove") {
			return errors.New(string(page))
		}
		return nil
	})

	var commands []string
	for _, path := range []string{"", "login", "find", "connect", "tokens", "notifications", "cluster", "settings"} {
		_, page := get(t, n, "/ui/"+path)
		for _, m := range printedCommand.FindAllStringSubmatch(string(page), -1) {
			commands = append(commands, ciVariable.ReplaceAllString(strings.TrimSuffix(html.UnescapeString(m[1]), "'"), "7"))
		}
	}
	if len(commands) < 15 {
		t.Fatalf("the pages print only %q", commands)
	}
	values := map[string]string{"NAME": "ann", "ADDRESS": "ops@example.org", "SENDER": "symkeep@example.org", "URL": n.url(), "N": "2", "FILE": filepath.Join(e.dir, "hello"), "build/": e.dir}
	values["DIRECTORY"] = t.TempDir()
	write(t, filepath.Join(values["DIRECTORY"], "tombstone"), "#00 pc 0000000000001140  /bin/hello (BuildId: "+e.ids["hello"]+")\n")
	values["BACKUP"], values["DIR"] = filepath.Join(t.TempDir(), "backup"), t.TempDir()
	for _, input := range []string{"core", "perf.data", "crash.dmp", "profile.pb.gz"} { // TestFetchCommands has real ones
		values[input], values["symbols"] = values["FILE"], t.TempDir()
	}
	special := strings.NewReplacer("save FILE", "save BACKUP", "symbolicate FILE", "symbolicate DIRECTORY", "--data-dir DIR", "--data-dir "+n.dir, "bucket set URL", "bucket set --help",
		"debug core.1234", "debug --help", "debug -- gdb ./app", "debug --help") // these would start a debugger
	ownLogin := "SYMKEEP_CONFIG_DIR=" + t.TempDir() // one of the commands is `symkeep login`
	for _, line := range slices.Compact(commands) {
		args := strings.Fields(special.Replace(line))
		for i, arg := range args {
			if value, ok := values[arg]; ok {
				args[i] = value
			}
		}
		switch {
		case slices.Contains(args, "--data-dir"): // it needs neither a server nor a token
		case slices.Contains(args, "--server"):
			args = append(args, "--token-file", token)
		default:
			args = append(args, "--server", n.url(), "--token-file", token)
		}
		r := command(t, "env", slices.Concat([]string{ownLogin, bin}, args)...)
		onlyPlan := r.code == 2 && strings.Contains(r.stderr, "--yes")
		if r.code != 0 && !onlyPlan {
			t.Errorf("symkeep %s = exit %d: %s", line, r.code, r.stderr)
		}
	}
}
