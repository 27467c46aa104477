package webui

import (
	"net/http"
	"slices"
	"strings"

	"symkeep/internal/render/tools"
)

// A desktop is the operating system of a visitor.
type desktop struct {
	where    string   // explains the commands
	commands []string // that give a debugger symbols and sources after a login
	guide    string   // ID of the guide that needs only the server's URL
}

var (
	windowsDesktop = desktop{"Then open a crash dump, or print the settings for Visual Studio and WinDbg.",
		[]string{"symkeep debug crash.dmp", "symkeep debug"}, "windows"}
	linuxDesktop = desktop{"Then open a crash dump, or start your debugger through symkeep.",
		[]string{"symkeep debug core.1234", "symkeep debug -- gdb ./app"}, "gdb"}
	macDesktop = desktop{"Then open a dump from Linux or Windows, or connect Xcode and lldb.",
		[]string{"symkeep debug crash.dmp", tools.InstallForXcode("")}, "xcode"}
)

func desktopOf(r *http.Request) desktop {
	switch agent := r.UserAgent(); {
	case strings.Contains(agent, "Windows"):
		return windowsDesktop
	case strings.Contains(agent, "Macintosh"):
		return macDesktop
	}
	return linuxDesktop
}

// debugGuide returns the first choice of a visitor, which needs no settings in the debugger.
func (s server) debugGuide(d desktop) guide {
	login := "symkeep login " + s.pushURL()
	return guide{ID: "debug", Program: "Symbols and sources", Where: "Log in once. " + d.where, Settings: append([]string{login}, d.commands...)}
}

// works reports whether the settings of a guide can work with this server.
func (s server) works(g guide) bool {
	lacksToken := s.token && !s.withToken
	return !lacksToken || s.open && g.ID != "lldb-source"
}

// choices returns the second choice of a visitor, and the groups of all other guides. The choice is nil if it cannot work.
func (s server) choices(d desktop) (direct *guide, others []tools.Group) {
	for _, group := range s.forTools().Groups() {
		rest := tools.Group{Title: group.Title}
		for _, g := range group.Guides {
			switch {
			case !s.works(g):
			case g.ID == d.guide:
				g.Program, g.Where = s.directTitle(), "For "+g.Program+". "+g.Where
				direct = &g
			default:
				rest.Guides = append(rest.Guides, g)
			}
		}
		if len(rest.Guides) > 0 {
			others = append(others, rest)
		}
	}
	return direct, others
}

func (s server) directTitle() string {
	switch {
	case s.withToken:
		return "With a debugger token"
	case s.token:
		return "Symbols only"
	}
	return "Without a login"
}

// guidesFor returns the guides for the debuggers that probably request a key.
func (s server) guidesFor(key string, d desktop) []guide {
	guides := slices.DeleteFunc(s.forTools().GuidesFor(key), func(g guide) bool { return !s.works(g) })
	return slices.Insert(guides, 0, s.debugGuide(d))
}
