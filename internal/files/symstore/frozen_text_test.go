package symstore_test

import (
	"testing"

	"symkeep/internal/files/symstore"
)

// A repeated import recognizes a transaction by this hash, even if an earlier version imported it.
func TestFrozenTransactionHash(t *testing.T) {
	s, _ := open(t, map[string]string{"000Admin/0000000001": `"app.exe\5A5A5A5A12000","C:\build\app.exe"` + "\r\n"})
	transaction := symstore.Transaction{ID: "0000000001", Time: "2016-09-06 10:34:19", Product: "app", Version: "1.0", Comment: "beta"}
	got, err := s.Files(transaction, func(symstore.Entry) error { return nil }, func(err error) { t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	if want := "2563bf11c55e90a486919a571536bc5b"; got != want {
		t.Errorf("hash = %s, want %s", got, want)
	}
}
