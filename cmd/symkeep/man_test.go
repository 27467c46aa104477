package main

import (
	"cmp"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"
)

var manDir = flag.String("man", "", "folder for the man pages; scripts/share.sh sets it")

// markdown protects plain text from the Markdown reader of cobra/doc.
var markdown = strings.NewReplacer(`\`, `\\`, "*", `\*`, "_", `\_`, "<", `\<`, "[", `\[`, "`", "\\`")

// TestManPages writes the help of each command as a man page. It is a test, so that the program does not contain the generator.
func TestManPages(t *testing.T) {
	unset := func(string) (string, bool) { return "", false }
	root := newRootCommand(newStreams(io.Discard, io.Discard, unset), unset)
	root.DisableAutoGenTag = true
	escaped := map[*pflag.Flag]bool{}
	var escape func(*cobra.Command)
	escape = func(c *cobra.Command) {
		c.Long = markdown.Replace(c.Long)
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if escaped[f] {
				return
			}
			argument, usage := pflag.UnquoteUsage(f)
			f.Usage, escaped[f] = markdown.Replace(usage)+commandLineOnlyNote(f), true
			if strings.Trim(f.DefValue, "[]") == "" {
				f.DefValue = markdown.Replace(argument) // cobra/doc shows the default in place of the argument
			}
		})
		for _, sub := range c.Commands() {
			escape(sub)
		}
	}
	escape(root)
	dir := cmp.Or(*manDir, t.TempDir())
	if err := doc.GenManTree(root, &doc.GenManHeader{Section: "1", Source: "symkeep", Manual: "symkeep manual"}, dir); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(dir, "symkeep-push.1"))
	for _, want := range []string{"--source-index", "'*.7z'"} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page of push lacks %q: %v", want, err)
		}
	}
}
