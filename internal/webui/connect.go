package webui

import (
	"net/http"

	"symkeep/internal/api"
	"symkeep/internal/render/tools"
)

const connectPath = "/ui/connect"

// A connectView is the content of the page with settings for debuggers and builds.
type connectView struct {
	Prepare   preparation
	Debug     guide
	Direct    *guide // nil if debuggers cannot connect by themselves
	Groups    []tools.Group
	Builds    builds
	Get       download
	Uploaders []guide
	MayTest   bool
	Test      *connectTest // nil if the visitor has not started a test
	Own       *ownTokens   // may be nil
}

type guide = tools.Guide

// showConnect handles the page Connect. As long as debuggers need no token, the page needs no login, except for a test.
func (u *UI) showConnect(w http.ResponseWriter, r *http.Request) {
	who, err := u.api.Identity(r.Context())
	if err == nil {
		u.show(w, request{r, who}, u.connect)
	} else if s, serr := u.server(r); serr == nil && s.open && statusOf(err) == http.StatusUnauthorized {
		u.show(w, request{Request: r}, u.connect)
	} else {
		u.fail(w, r, who, err)
	}
}

func (u *UI) connect(r request) (*Page, error) {
	s, err := u.server(r.Request)
	if err != nil {
		return nil, err
	}
	v := connectView{Prepare: s.preparation(), Debug: s.debugGuide(desktopOf(r.Request)), Builds: s.builds(), Uploaders: s.uploaders()}
	v.Direct, v.Groups = s.choices(desktopOf(r.Request))
	programs, err := u.api.Programs(r.Context())
	if err != nil {
		return nil, err
	}
	v.Get = s.download(programs.Programs)
	v.MayTest = readsAllProducts(r.who)
	v.Own = u.ownTokens(r)
	v.fillInNewToken(r)
	v.Prepare.Test = r.param("test")
	v.Prepare.SelfService = v.Own != nil && v.Own.Limit != ""
	v.Prepare.SignIn = u.signIn != nil && !r.who.SingleSignOn
	p := &Page{Title: "Connect", Template: "connect", Scripts: []string{"connect.js"}}
	if started := r.param("test"); started != "" {
		var t *Table
		if v.Test, t, err = u.test(r.Context(), started); err != nil {
			return nil, err
		}
		p.Tables = []*Table{t}
	}
	p.Content = v
	return p, nil
}

// readsAllProducts reports whether a visitor's scope excludes at most source files.
func readsAllProducts(who api.Identity) bool { return !who.Limited() || len(who.Products) == 0 }

// forTools returns the facts from which the settings of debuggers and profilers follow.
func (s server) forTools() tools.Server {
	return tools.Server{Addresses: s.debuggers, Token: s.withToken}
}
