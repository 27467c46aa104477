//go:build !unix

package conns

func openFiles() uint64 { return enoughFiles }
