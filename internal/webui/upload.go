package webui

const uploadPath = "/ui/upload"

// upload shows a form. Its script sends the files, waits for the verdict, and opens the page of the package.
func (u *UI) upload(request) (*Page, error) {
	return &Page{Title: "Upload", Template: "upload", Script: "upload.js"}, nil
}
