//go:build !race

package cab

func readByInnerLoops([]byte) {}
