package symhttp

import "github.com/valyala/fasthttp"

// Handler is what the server does with one request.
func (s *Server) Handler() fasthttp.RequestHandler { return s.http.Handler }
