package api

import (
	"context"
	"io"
	"net/url"
	"strconv"
)

// Limits of a Crash and of its Stacks.
const (
	MaxCrashBody    = 64 << 20 // bytes of JSON
	MaxCrashThreads = 1 << 15
	MaxCrashModules = 1 << 14
	MaxCrashStack   = 24 << 20 // bytes of the stacks of all threads together
	MaxCrashFrames  = 100_000  // of all threads together
	MaxThreadFrames = 1024
	MaxContext      = 20 // lines before and after the line of a frame
)

const symbolicatePath = "/api/v1/symbolicate"

// Symbolicate returns the stacks of a crash, with functions, files and lines.
func (c *Client) Symbolicate(ctx context.Context, crash Crash) (Stacks, error) {
	return post[Stacks](ctx, c, symbolicatePath, crash)
}

// A CrashFile has the parameters of POST /api/v1/symbolicate/file, whose body is a dump or a crash as text.
type CrashFile struct {
	Name string // for errors
	Size int64  // bytes, or -1 if unknown

	Product, Version string   // as in Crash
	Context          int      // as in Crash
	Modules          []string // for Crash.NameModules
	// ReturnAddresses says that lines such as app.dll+0x1234 have return addresses. Other forms of text define this themselves.
	ReturnAddresses bool
	// Find also asks for the report of FindFile. The request then fails only if the file is no crash and has no keys.
	Find bool
	// Group asks for FileStacks.Groups even for one crash. A file that cannot be read is then no error.
	Group bool
	// Rules is the text of a file with rules for signatures.
	Rules string
}

// FileStacks answers a CrashFile.
type FileStacks struct {
	*Stacks // nil only if the request has Find, or the answer has Groups
	// Groups is set if the request has Group, or the file is an archive that has more than one crash.
	Groups *CrashGroups `json:"grouped,omitempty"`
	// NoStacks says why a file has no stacks. It is empty if the file is no crash at all, such as a program or a log of a debugger.
	NoStacks string      `json:"no_stacks,omitempty"`
	Find     *FileReport `json:"find,omitempty"` // if the request has Find, and the file has keys
	// Crash is set if the request has Find. It leads to the same stacks, but has frames instead of registers and memory.
	Crash *Crash `json:"crash,omitempty"`
}

// SymbolicateFile sends a dump or a crash as text, and returns its stacks. The node stores nothing of the file.
func (c *Client) SymbolicateFile(ctx context.Context, f CrashFile, body io.Reader) (out FileStacks, err error) {
	v := url.Values{
		"name": {f.Name}, "product": {f.Product}, "version": {f.Version}, "context": {strconv.Itoa(f.Context)},
		"return_addresses": {strconv.FormatBool(f.ReturnAddresses)}, "find": {strconv.FormatBool(f.Find)}, "module": f.Modules,
		"group": {strconv.FormatBool(f.Group)}, "rules": {f.Rules},
	}
	req, err := c.request(ctx, "POST", symbolicatePath+"/file?"+v.Encode(), io.NopCloser(body))
	if err != nil {
		return out, err
	}
	req.ContentLength = f.Size
	resp, err := c.do(req)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	err = decodeAnswer(c.base, resp.Body, &out)
	return out, err
}
