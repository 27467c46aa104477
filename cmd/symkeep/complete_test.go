package main

import (
	"bytes"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/node/nodetest/realnode"
)

func TestCompletion(t *testing.T) {
	t.Parallel()
	n, dir := realnode.Start(t), t.TempDir()
	sym := filepath.Join(dir, writeSym(t, dir))
	symkeep := func(line string) string {
		var out bytes.Buffer
		lookup := func(name string) (string, bool) {
			return map[string]string{"SYMKEEP_SERVER": n.URL}[name], true
		}
		if status := run(t.Context(), strings.Split(line, " "), &out, io.Discard, lookup); status != 0 {
			t.Errorf("%s: exit status %d, want 0", line, status)
		}
		return out.String()
	}
	for _, build := range []string{"shop --version 1 --branch main", "shop --version 2 --branch main", "terminal --version 3"} {
		symkeep("push --product " + build + " " + sym)
	}
	symkeep("token create --role reader prometheus")
	id := string(n.Packages(t)[0].ID)
	const values, files = ":36\n", ":0\n" // what cobra tells the shell in the last line
	for line, want := range map[string]string{
		"package show " + id:                                   id + "\tshop 1, good\n" + values,
		"package show x-y":                                     values,
		"package list --product ":                              "terminal\nshop\n" + values,
		"package list --product shop --version ":               "2\n1\n" + values,
		"push --branch m":                                      "main\n" + values,
		"package delete --state t":                             "trashed\n" + values,
		"token create --role p":                                "push-only\npusher\n" + values,
		"token revoke ":                                        "prometheus\treader\n" + values,
		"cluster access --api ":                                "open\ntoken\n" + values,
		"cluster drain n1":                                     "n1\tvoter, alive\n" + values,
		"notify set x --on failed,fi":                          "failed,fixed\n" + values,
		"package list --server " + deadServer + " --product s": values,
		"push --timeout ":                                      values,
		"push --ca ":                                           files,
		"push ":                                                files,
		"find ":                                                files,
	} {
		if got := symkeep("__complete " + line); got != want {
			t.Errorf("completion of %q = %q, want %q", line, got, want)
		}
	}
	for line, want := range map[string]string{"findings elf-dw": "ELF-DWO\t", "check --deny ELF-DW": "ELF-DWO\t", "push --prod": "--product\tname of the PRODUCT that"} {
		if got := symkeep("__complete " + line); !strings.Contains(got, want) {
			t.Errorf("completion of %q = %q, want %q in it", line, got, want)
		}
	}
}
