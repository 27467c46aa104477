package raftfsm_test

import (
	"errors"
	"os"
	"testing"

	"symkeep/internal/testenv/locktest"
	"symkeep/raftfsm"
)

func TestOpenReadOnly(t *testing.T) {
	w := filled(t)
	want := fingerprint(w.fsm)
	if f, err := raftfsm.OpenReadOnly(w.path); err == nil {
		f.Close()
		t.Error("OpenReadOnly of a catalog in use succeeded")
	}
	w.close()
	f, err := raftfsm.OpenReadOnly(w.path)
	if err != nil {
		t.Fatal(err)
	}
	if got := fingerprint(f); got != want {
		t.Errorf("read = %s, want %s", got, want)
	}
	if faults, err := f.CheckPages(); err != nil || len(faults) != 0 {
		t.Errorf("CheckPages = %v, %v", faults, err)
	}
	if err := f.Close(); err != nil {
		t.Error(err)
	}
	if _, err := raftfsm.OpenReadOnly(w.path + ".none"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("OpenReadOnly of nothing = %v, want ErrNotExist", err)
	}
	w.open()
}

func TestOpenReadOnlyLeavesNoLock(t *testing.T) {
	w := filled(t)
	w.close()
	locktest.LeavesNone(t, w.path, func() error {
		f, err := raftfsm.OpenReadOnly(w.path)
		if err != nil {
			return err
		}
		return f.Close()
	})
	w.open()
}
