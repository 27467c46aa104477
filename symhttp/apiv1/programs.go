package apiv1

import (
	"context"
	"io"
	"os"

	"symkeep/internal/api"
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
	"symkeep/symhttp/openapi"
)

// A ProgramSource has the builds of symkeep that a node offers.
type ProgramSource interface {
	// Programs lists them.
	Programs(ctx context.Context) (api.ProgramsResponse, error)
	// OpenProgram opens the program for a system, or returns an error that wraps catalog.ErrNotFound.
	OpenProgram(ctx context.Context, system string) (*os.File, api.Program, error)
}

// Programs returns the routes from which build machines download symkeep. They need no token, because the program is no secret, and a
// CI job may need it to get a token.
func Programs(node ProgramSource) symhttp.Group {
	system := openapi.InPath[string]("system", "platform, such as linux-amd64, or Linux-x86_64 as uname prints it")
	send := func(rq *symhttp.Request) error {
		f, p, err := node.OpenProgram(rq.Server.Context(), rq.Args[0])
		if err != nil {
			return err
		}
		rq.SetContentType("application/octet-stream")
		rq.Response.Header.Set("Content-Disposition", "attachment; filename="+p.Name)
		rq.Response.Header.Set("Cache-Control", "no-store")
		rq.SetBodyStream(rq.Server.Config().Pace().NewFileBody(io.LimitReader(f, p.Size), p.Size, rq.Conn(), func() { f.Close() }), int(p.Size))
		return nil
	}
	return group(
		symhttp.Get("/api/v1/programs", gate.Anybody, symhttp.Show(node.Programs), "list the symkeep executables that can be downloaded from this node"),
		symhttp.Get(api.ProgramsPath+"*", gate.Anybody, download(send, system), "download the symkeep executable"),
	)
}
