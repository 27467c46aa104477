package main

import (
	"fmt"
	"io"
	"net/url"
	"sync/atomic"

	"symkeep/agent"
	"symkeep/internal/render"
)

// A packageLink passes on the events of a push, and derives from them the address of the package in the web interface.
type packageLink struct {
	agent.Reporter
	opened atomic.Pointer[agent.Event]
}

// Report implements agent.Reporter.
func (l *packageLink) Report(e agent.Event) {
	if e.Event == agent.EventOpened {
		l.opened.Store(&e)
	}
	l.Reporter.Report(e)
}

// write prints the address if there is a package and w is a terminal. Scripts expect the verdict in the last line.
func (l *packageLink) write(w io.Writer) error {
	e := l.opened.Load()
	if e == nil || render.Columns(w) == 0 {
		return nil
	}
	u, err := url.Parse(e.Server)
	if err != nil {
		return err
	}
	u.User = nil
	_, err = fmt.Fprintln(w, u.JoinPath("ui/packages", string(e.Package)))
	return err
}
