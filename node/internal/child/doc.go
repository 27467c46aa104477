// Package child parses foreign files in a child process with limited memory and time, so that no file can crash the node. It
// has both sides: a Runner starts and watches the process, and Main is the main function of the process.
//
// Runner.Validate checks the files of a package, a KeyReader reads the keys or stacks of an uploaded file, Runner.PackAndRate
// verifies a file from an upstream, Runner.BuildIndex builds an index for symbolication, and an Examiner searches a stored file for
// source code or hashes its code. The callers decide what happens with the results. A process runs one job, or several small ones in
// a session. Runner.DirectoryCommand is the exception: that process accesses the backup directory for as long as the node runs.
//
// To add a job, write both sides in one file, as in keys.go. Add a field for its request to requestLine, a field for its result
// to lastAnswer, and a case to runJob. Unlike keys.go, also set End in the request. An older program then answers without the
// result, and does not wait for more lines.
package child
