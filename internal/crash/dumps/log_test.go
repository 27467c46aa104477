package dumps_test

import (
	"testing"

	"symkeep/internal/crash/dumps"
	"symkeep/internal/symid"
)

// FuzzQueriesOf checks that the server accepts every query, because one invalid query would make it refuse
// the whole request.
func FuzzQueriesOf(f *testing.F) {
	f.Add(`SYMSRV:  UNC: C:\sym\My App.pdb\3249D99D0C4049318610F4E4FB0B69361\My App.pd_ - path not found`)
	f.Add("/a%25b.exe/5AB380779000/a%25b.exe /x/elf-buildid-28a8360f45cbac19769c104847dbd6e5e80e4269/x")
	f.Add(" /000000000/ ")
	f.Add("0+0x4038 28a8360f45cbac19769c104847dbd6e5e80e4269@0x368 . - [vdso: 1]")
	f.Fuzz(func(t *testing.T, line string) {
		for _, q := range dumps.QueriesOf(line) {
			if _, err := symid.ParseQuery(q.Q); err != nil || len(q.Name) > symid.MaxName {
				t.Errorf("query %+v: %v", q, err)
			}
		}
	})
}
