// Package smoke contains the one end-to-end test that runs on every operating system: it starts a node, pushes symbols, downloads
// them and compares the bytes. It needs nothing but Go.
//
// SYMKEEP_BIN is the absolute path of the binary to test. If it is not set, the test builds one.
package smoke
