package webui

import "symkeep/internal/catalog"

const uploadPath = "/ui/upload"

// upload shows a form. Its script sends the files, waits for the verdict, and opens the page of the package.
func (u *UI) upload(r request) (*Page, error) {
	p := &Page{Title: "Upload", Template: "upload"}
	if r.who.Role.Includes(catalog.RolePusher) {
		p.Scripts = []string{"files.js", "upload.js"}
	}
	return p, nil
}
