package validate

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"os"
	"regexp"
	"sync"
)

// checksVersion stands for the checks of this build. Any change of the code may change a finding, and no number that people raise by
// hand would be raised each time.
var checksVersion = sync.OnceValues(func() (string, error) {
	f, err := os.Open("/proc/self/exe") // leads to the running program even if an upgrade has replaced its file
	if err != nil {
		path, err := os.Executable()
		if err != nil {
			return "", err
		}
		if f, err = os.Open(path); err != nil {
			return "", err
		}
	}
	defer f.Close()
	return programVersion(f)
})

// buildIDWithin is the number of bytes at the start of a program in which Go's linker stores the build ID.
const buildIDWithin = 32 << 10

// programVersion returns the build ID of a Go program, which consists of hashes of its inputs and its content. If the program was linked
// with another ID or with none, it returns its SHA-256. That takes longer than the checks of a small package.
func programVersion(program io.Reader) (string, error) {
	r := bufio.NewReaderSize(program, buildIDWithin)
	start, err := r.Peek(buildIDWithin)
	if err != nil && err != io.EOF {
		return "", err
	}
	if id := regexp.MustCompile(`(?:Go\x00\x00|Go build ID: ")((?:[\w-]{20}/){3}[\w-]{20})`).FindSubmatch(start); id != nil {
		return string(id[1]), nil
	}
	h := sha256.New()
	if _, err := io.Copy(h, r); err != nil {
		return "", err
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}
