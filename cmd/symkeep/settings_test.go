package main

import (
	"strings"
	"testing"
)

func TestTabInConfig(t *testing.T) {
	for _, text := range []string{"server:\n\t- http://a\n", "name: a\n\tzone: b\n", "server:\r\n  \t- http://a\r\n"} {
		if _, err := parseConfig([]byte(text)); err == nil || !strings.Contains(err.Error(), "line 2 is indented with a tab") {
			t.Errorf("parseConfig(%q) = %v, want an error about the tab in line 2", text, err)
		}
	}
}
