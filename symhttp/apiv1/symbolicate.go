package apiv1

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"reflect"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/admission"
	"symkeep/symhttp"
	"symkeep/symhttp/internal/admitted"
	"symkeep/symhttp/openapi"
)

// A Symbolicator computes the stacks of crashes.
type Symbolicator interface {
	// Stacks validates a crash, and returns its stacks within a minute.
	Stacks(ctx context.Context, crash *api.Crash) (api.Stacks, error)
}

// A CrashReader extracts the registers, stacks and modules from a file.
type CrashReader interface {
	// EachCrash receives a file, which may be an archive, and calls visit for each file in it. It deletes them before it returns.
	EachCrash(ctx context.Context, f api.CrashFile, body io.Reader, visit func(name string, c dumps.Content) error) error
}

// A frame of a few bytes needs about a kilobyte of memory until the answer is encoded, so a crash with many frames needs a large slot.
const (
	manyFrames    = 8192
	bytesPerFrame = 128 // of stack memory, as an estimate
)

var errBusy = errmsg.New(catalog.ErrUnavailable, remedy.Say("try another node, or try again later"), "this node is busy with other crashes")

// maxCrashElements bounds the elements of all arrays in a crash before it is decoded, because two bytes of JSON may need a hundred
// bytes of memory.
const maxCrashElements = api.MaxCrashFrames + api.MaxCrashThreads + 5*api.MaxCrashModules

// Symbolicate returns the routes of /api/v1/symbolicate. The last two arguments are those of Find.
func Symbolicate(node Symbolicator, uploaded CrashReader, explainer Explainer, served ServedFiles) symhttp.Group {
	h := &crashes{node: node, uploaded: uploaded, finder: finder{node: explainer, served: served}}
	limiter := admission.New(errBusy)
	extracted := crashHandler(limiter, h.symbolicate, earlyCrash)
	extracted.Request = reflect.TypeFor[api.Crash]()
	file := crashHandler(limiter, h.symbolicateFile, earlyCrashFile, crashFileParams...)
	return group(
		symhttp.Post("/api/v1/symbolicate", reader, symhttp.AuditRefusal, extracted, "symbolicate a parsed crash and return its stack traces").Filtered(),
		symhttp.Post("/api/v1/symbolicate/file", reader, symhttp.AuditRefusal, file, "symbolicate a crash dump, a text crash report, or an archive of them").Filtered(),
	)
}

type crashes struct {
	node     Symbolicator
	uploaded CrashReader
	finder   finder
}

// crashHandler is symhttp.Content for an f that needs a ticket.
func crashHandler[T any](l *admission.Limiter, f func(context.Context, *symhttp.Request, *admission.Ticket) (T, error),
	early func(*symhttp.Request) (bool, error), params ...openapi.Param) symhttp.Handler {
	handle := func(rq *symhttp.Request) error {
		ctx, stop := rq.WhileClientWaits(rq.Context())
		defer stop()
		return admitted.Answer(ctx, rq, l, func(ctx context.Context, t *admission.Ticket) error {
			answer, err := f(ctx, rq, t)
			if err == nil {
				rq.Reply(answer)
			}
			return err
		})
	}
	call := openapi.Call{Request: openapi.Content, Answer: reflect.TypeFor[T](), Params: params}
	return symhttp.Draining(symhttp.Handler{Handle: handle, Early: early, Call: call})
}

func (h *crashes) symbolicate(ctx context.Context, rq *symhttp.Request, t *admission.Ticket) (api.Stacks, error) {
	if _, err := earlyCrash(rq); err != nil {
		return api.Stacks{}, err
	}
	body, err := admitted.ReadBody(rq, t, api.MaxCrashBody)
	if err != nil {
		return api.Stacks{}, err
	}
	crash, err := decodeCrash(body)
	if err != nil {
		return api.Stacks{}, err
	}
	return h.stacks(ctx, t, crash)
}

// stacks computes the stacks of a crash as soon as the request has a slot of the right size.
func (h *crashes) stacks(ctx context.Context, ticket *admission.Ticket, crash *api.Crash) (api.Stacks, error) {
	frames := 0
	for _, t := range crash.Threads {
		frames += min(1+len(t.Frames)+(len(t.Stack)+len(t.Interrupted))/bytesPerFrame, api.MaxThreadFrames)
	}
	ticket.Bytes = crash.MemoryBytes()
	if err := ticket.Compute(frames > manyFrames || ticket.Bytes > admission.LargeBody); err != nil {
		return api.Stacks{}, err
	}
	return h.node.Stacks(ctx, crash)
}

// earlyCrash refuses a crash before the client sends it.
func earlyCrash(rq *symhttp.Request) (answered bool, err error) {
	if n := rq.Request.Header.ContentLength(); n > api.MaxCrashBody {
		return false, symhttp.Refuse(http.StatusRequestEntityTooLarge, "the request body is %d bytes, but the limit is %d; %s", n, api.MaxCrashBody, fileAdvice)
	}
	return false, nil
}

const fileAdvice = "send crash dumps and text crash reports to /api/v1/symbolicate/file, with `curl --data-binary @FILE`"

func decodeCrash(body []byte) (*api.Crash, error) {
	if countElements(body) > maxCrashElements {
		return nil, symhttp.Refuse(http.StatusRequestEntityTooLarge, "body has more than %d threads, frames, modules and keys", maxCrashElements)
	}
	var crash api.Crash
	if err := json.Unmarshal(body, &crash); err != nil {
		return nil, symhttp.RefuseWith(http.StatusBadRequest, remedy.Say(fileAdvice), "body is not the expected JSON object: %.200s", err.Error())
	}
	return &crash, nil
}

// countElements returns the number of elements in all arrays of a JSON text. An empty array counts as one.
func countElements(body []byte) (n int) {
	var open []byte // the brackets and braces around the position
	for i, quoted := 0, false; i < len(body); i++ {
		switch c := body[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\':
			i++
		case quoted:
		case c == '{':
			open = append(open, c)
		case c == '[':
			open, n = append(open, c), n+1
		case len(open) == 0:
		case c == ']' || c == '}':
			open = open[:len(open)-1]
		case c == ',' && open[len(open)-1] == '[':
			n++
		}
	}
	return n
}

var crashFileParams = []openapi.Param{
	findFileParams[0],
	openapi.InQuery[string]("product", "selects the build to use for modules that have no ID"),
	openapi.InQuery[string]("version", "selects the build to use for modules that have no ID"),
	openapi.InQuery[string]("module", "NAME=FILE maps a module that has no ID to a pushed file; may be repeated"),
	openapi.InQuery[int]("context", "number of source lines to include before and after each frame's line"),
	openapi.InQuery[string]("rules", "contents of a crash grouping rules file"),
	openapi.InQuery[bool]("return_addresses", "treat offsets such as app.dll+0x1234 as return addresses"),
	openapi.InQuery[bool]("find", "include the result of /api/v1/find/file, and accept files that contain no stack trace"),
	openapi.InQuery[bool]("group", "group the crashes by signature, even if the file is not an archive"),
}

// earlyCrashFile refuses a file before the client sends it.
func earlyCrashFile(rq *symhttp.Request) (answered bool, err error) {
	_, err = parseCrashFile(rq)
	return false, err
}

func parseCrashFile(rq *symhttp.Request) (api.CrashFile, error) {
	if len(rq.Request.Header.MultipartFormBoundary()) > 0 {
		return api.CrashFile{}, symhttp.RefuseWith(http.StatusBadRequest, remedy.Say("use `curl --data-binary @FILE` instead of -F"),
			"the request body must be the file itself, not a form")
	}
	file, err := parseFile(rq, "symbolicate")
	if err != nil {
		return api.CrashFile{}, err
	}
	f := api.CrashFile{Name: file.Name, Size: file.Size, Product: rq.Query("product"), Version: rq.Query("version"), Rules: rq.Query("rules"),
		ReturnAddresses: rq.QueryArgs().GetBool("return_addresses"), Find: rq.QueryArgs().GetBool("find"), Group: rq.QueryArgs().GetBool("group")}
	for _, choice := range rq.QueryArgs().PeekMulti("module") {
		f.Modules = append(f.Modules, string(choice))
	}
	f.Context, err = rq.Number("context", 0, 0, api.MaxContext)
	return f, err
}
