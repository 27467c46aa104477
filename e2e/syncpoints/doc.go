// Package syncpoints interrupts operations of real nodes and commands at each of their sync points in turn, with a kill, ENOSPC and
// EIO. Afterwards every acknowledged package must be served, fsck must pass, a new backup must restore, and there must be only
// one cluster. The test restarts nodes and repeats commands, as systemd and a scheduled job would, but repairs nothing.
//
// Without the tag slow it tries a sample, which -seed chooses. SYMKEEP_BIN is the absolute path of the binary to test, which can
// also be a released one. If it is not set, the test builds one.
package syncpoints
