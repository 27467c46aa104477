// Package e2e tests symkeep from outside: nodes run as processes, and real debuggers, mail servers and file servers are their
// clients. It has only tests, and they run only on Linux.
//
// Tests with the build tag slow need root, large files or long waits, and run in make test-full. The tests install nothing. If a
// tool that make needs installs is missing, a test is skipped, or fails if the variable CI is set.
//
// SYMKEEP_BIN names the program under test. Without it, the tests build the program, with the race detector if they have it
// themselves. If the program has the detector, a data race in a node, a validator or a command fails the test that started it.
package e2e
