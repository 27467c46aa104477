//go:build linux

package rig

import (
	"fmt"
	"os"
	"path/filepath"
)

// A RaceLog is an existing directory into which the race detector of other processes writes its reports. A search in the
// log of a node is not enough, because a node does not copy the standard error of its validators into its log.
type RaceLog string

// Env returns the variable GORACE, as NAME=VALUE, for a process and its children. It keeps the options of this process.
func (l RaceLog) Env() string {
	return fmt.Sprintf(`GORACE=%s log_path="%s"`, os.Getenv("GORACE"), filepath.Join(string(l), "race"))
}

// Reports returns the text that the detector has written, one element for each process.
func (l RaceLog) Reports() ([]string, error) {
	files, err := os.ReadDir(string(l))
	if err != nil {
		return nil, err
	}
	var reports []string
	for _, f := range files {
		text, err := os.ReadFile(filepath.Join(string(l), f.Name()))
		if err != nil {
			return nil, err
		}
		reports = append(reports, string(text))
	}
	return reports, nil
}
