//go:build unix

package priority

// lowNice gives a process about a tenth of the processor time of a busy thread of the node. With the lowest priority, a request
// could wait for minutes on a busy machine.
const lowNice = 10
