package table

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// Code that opened one of these buckets directly would see blocks instead of rows, but only from feature level 16 on.
func TestNoDirectBucketAccess(t *testing.T) {
	direct := regexp.MustCompile(`\.Bucket\((schema\.)?Bucket(Refs|Candidates|Names|Findings)\)`)
	repository := os.DirFS("../../..")
	for _, dir := range []string{"raftfsm", "node", "ops", "cmd", "e2e"} { // those that may import package schema
		check(t, fs.WalkDir(repository, dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(repository, path)
			if call := direct.Find(source); call != nil {
				t.Errorf("%s calls %s; use table.Open instead", path, call)
			}
			return err
		}))
	}
}
