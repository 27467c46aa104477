package webui

import (
	"slices"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// A tab is a link in the first row of the navigation. It leads to its first section. If it has several, a second row shows them.
type tab struct {
	title    string
	sections []section
}

// A section is a page, with the pages below its path. Its title is also the heading of that page.
type section struct {
	Path, Title string
	role        catalog.Role // that the visitor needs; empty if the link is shown before the login
}

var tabs = []tab{
	{"Overview", []section{{Root, "Overview", catalog.RoleReader}}},
	{"Releases", []section{{releasesPath, "Releases", catalog.RoleReader}}},
	{"Packages", []section{{packagesPath, "Packages", catalog.RoleReader}}},
	{"Crashes", []section{{crashesPath, "Crashes", catalog.RoleReader}}},
	{"Missing symbols", []section{{"/ui/missing", "Missing symbols", catalog.RoleReader}}},
	{"Connect", []section{{connectPath, "Connect", ""}}},
	{"Admin", []section{
		{clusterPath, "Cluster", catalog.RoleReader},
		{backupsPath, "Backups", catalog.RoleReader},
		{"/ui/usage", "Storage", catalog.RoleReader},
		{retentionPath, "Retention", catalog.RoleReader},
		{notificationsPath, "Notifications", catalog.RoleOperator},
		{tokensPath, "Tokens", catalog.RoleOperator},
		{"/ui/audit", "Audit log", catalog.RoleOperator},
		{settingsPath, "Settings", catalog.RoleReader},
	}},
}

// parentSections has the section of each page whose path is not below the path of its section.
var parentSections = map[string]string{findPath: crashesPath}

// noSection is the Page.Section of a page that belongs to no tab.
const noSection = Root + "none"

// A menu is the navigation of one page for one visitor.
type menu struct {
	Tabs, Sections []menuLink
	Upload         *menuLink // the button next to the tabs; nil if the visitor may not push
}

type menuLink struct {
	Link
	Current bool
}

// filteredPages are the pages for scoped tokens, with the pages below them. Other pages may show cached answers that other
// visitors have got.
var filteredPages = []string{releasesPath, packagesPath, uploadPath, "/ui/modules", findPath, crashesPath, connectPath}

// mayOpen reports whether the limit of a visitor allows a page.
func mayOpen(who api.Identity, page string) bool {
	if page == missingPath {
		return readsAllProducts(who)
	}
	return !who.Limited() || slices.ContainsFunc(filteredPages, func(p string) bool { return strings.HasPrefix(page+"/", p+"/") })
}

func newMenu(page string, who api.Identity) (m menu) {
	first, _, _ := strings.Cut(strings.TrimPrefix(page, Root), "/")
	here := Root + first
	if who.Role.Includes(catalog.RolePusher) {
		m.Upload = &menuLink{Link{"Upload", uploadPath}, here == uploadPath}
	}
	for _, t := range tabs {
		var links []menuLink
		for _, s := range t.sections {
			if s.role == "" || who.Role.Includes(s.role) && mayOpen(who, s.Path) {
				links = append(links, menuLink{Link{s.Title, s.Path}, s.Path == here || s.Path == parentSections[here]})
			}
		}
		if len(links) == 0 {
			continue
		}
		current := slices.ContainsFunc(links, func(l menuLink) bool { return l.Current })
		m.Tabs = append(m.Tabs, menuLink{Link{t.title, links[0].Path}, current})
		if current && len(links) > 1 {
			m.Sections = links
		}
	}
	return m
}
