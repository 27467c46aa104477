// Package openapi generates the OpenAPI 3.1 document of /api/v1 from the routes and the Go types of their handlers. The
// specification is https://spec.openapis.org/oas/v3.1.1.html.
package openapi

import (
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/google/jsonschema-go/jsonschema"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

// A Route is one method of a path. An element * of the path matches any single element.
type Route struct {
	Method, Path string
	Role         catalog.Role // lowest role that may send the request
	Open         bool         // no request needs a token
	Summary      string
	Call
}

// A Call describes the request that a handler reads, and its answer.
type Call struct {
	Request  reflect.Type // type of the JSON request; nil if the request has no body
	Optional bool         // clients may leave out the body
	Answer   reflect.Type // type of the JSON answer; nil if the answer has no body
	Params   []Param
}

// Content is the type of a body that contains the bytes of a file instead of JSON.
var Content = reflect.TypeFor[io.Reader]()

// A Param is a parameter that a handler reads from the URL or a header of a request.
type Param struct {
	Name   string
	In     string // path, query or header
	About  string // description
	Of     reflect.Type
	Needed bool // every request must have it
}

// InPath describes a variable element of a path. The parameters of a Call list these elements in the order of the path.
func InPath[T any](name, about string) Param {
	return Param{name, "path", about, reflect.TypeFor[T](), true}
}

// InQuery describes a parameter in the query. If T is a slice, the parameter may be repeated.
func InQuery[T any](name, about string) Param {
	return Param{name, "query", about, reflect.TypeFor[T](), false}
}

// InHeader describes a parameter in a header.
func InHeader[T any](name, about string) Param {
	return Param{name, "header", about, reflect.TypeFor[T](), false}
}

// Required returns p as a parameter that every request must have.
func (p Param) Required() Param {
	p.Needed = true
	return p
}

// PathParams returns the parameters that are variable elements of the path.
func (c Call) PathParams() []Param {
	return slices.DeleteFunc(slices.Clone(c.Params), func(p Param) bool { return p.In != "path" })
}

type apiDocument struct {
	OpenAPI    string                           `json:"openapi"`
	Info       apiInfo                          `json:"info"`
	Servers    []apiServer                      `json:"servers"`
	Paths      map[string]map[string]*operation `json:"paths"` // by path and method
	Components apiComponents                    `json:"components"`
}

type apiInfo struct {
	Title       string `json:"title"`
	Version     string `json:"version"`
	Description string `json:"description"`
}

type apiServer struct {
	URL string `json:"url"`
}

// An apiLogin is one way to log in. It maps the name of a security scheme to the roles that may send the request.
type apiLogin map[string][]catalog.Role

type apiComponents struct {
	Schemas         map[string]*jsonschema.Schema `json:"schemas"`
	Responses       map[string]*apiBody           `json:"responses"`
	SecuritySchemes map[string]apiScheme          `json:"securitySchemes"`
}

type apiScheme struct {
	Type        string `json:"type"`
	Scheme      string `json:"scheme"`
	Description string `json:"description"`
}

// An operation is one method of a path.
type operation struct {
	ID          string              `json:"operationId"`
	Tags        []string            `json:"tags"`
	Summary     string              `json:"summary"`
	Description string              `json:"description"`
	Security    []apiLogin          `json:"security"`
	Parameters  []apiParam          `json:"parameters,omitempty"`
	RequestBody *apiBody            `json:"requestBody,omitempty"`
	Responses   map[string]*apiBody `json:"responses"` // by status
}

type apiParam struct {
	Name        string             `json:"name"`
	In          string             `json:"in"` // path, query or header
	Description string             `json:"description"`
	Required    bool               `json:"required,omitempty"`
	Schema      *jsonschema.Schema `json:"schema"`
}

// An apiBody describes the body of a request or an answer, or refers to a shared description.
type apiBody struct {
	Ref         string              `json:"$ref,omitempty"`
	Description string              `json:"description,omitempty"`
	Required    bool                `json:"required,omitempty"` // of a request
	Content     map[string]apiMedia `json:"content,omitempty"`  // by media type
}

type apiMedia struct {
	Schema *jsonschema.Schema `json:"schema,omitempty"`
}

// Describe returns the document for routes of /api/v1.
func Describe(version string, routes []Route) (json.RawMessage, error) {
	d, err := loadDescriptions()
	if err != nil {
		return nil, err
	}
	s := newSchemas(d)
	refused, err := s.body(reflect.TypeFor[api.ErrorBody]())
	if err != nil {
		return nil, err
	}
	refused.Description = "error"
	paths := map[string]map[string]*operation{}
	for _, r := range routes {
		path, op, err := s.operation(r)
		if err != nil {
			return nil, fmt.Errorf("description of %s %s: %w", r.Method, r.Path, err)
		}
		if paths[path] == nil {
			paths[path] = map[string]*operation{}
		}
		paths[path][strings.ToLower(r.Method)] = op
	}
	return json.Marshal(apiDocument{
		OpenAPI: "3.1.1",
		Info:    apiInfo{"symkeep", version, "Later versions may add fields and values, so accept any that you do not recognize. Requests require a token unless authentication is turned off."},
		Servers: []apiServer{{"/"}}, // the node that sends the document
		Paths:   paths,
		Components: apiComponents{
			Schemas:   s.named,
			Responses: map[string]*apiBody{"Error": refused},
			SecuritySchemes: map[string]apiScheme{
				"bearer": {"http", "bearer", "a symkeep token"},
				"basic":  {"http", "basic", "a symkeep token as the password, with any user name"},
			},
		},
	})
}

// operation describes a route. In the returned path, variable elements have names, as in /api/v1/packages/{id}.
func (s *schemas) operation(r Route) (path string, op *operation, err error) {
	elems := strings.Split(r.Path, "/")
	group := elems[3] // after /api/v1/
	op = &operation{
		Tags:        []string{strings.TrimSuffix(group, ".json")},
		Summary:     r.Summary,
		Description: "minimum role: " + string(r.Role),
		Security:    []apiLogin{{"bearer": {r.Role}}, {"basic": {r.Role}}, {}},
	}
	if r.Open {
		op.Description, op.Security = "no token required", []apiLogin{}
	}
	for _, p := range r.PathParams() {
		i := slices.Index(elems, "*")
		if i < 0 {
			return "", nil, fmt.Errorf("the path has no variable element for the parameter %s", p.Name)
		}
		elems[i] = "{" + p.Name + "}"
	}
	for _, p := range r.Params {
		schema, err := s.of(p.Of)
		if err != nil {
			return "", nil, err
		}
		s.describeParam(p.Of, schema)
		op.Parameters = append(op.Parameters, apiParam{p.Name, p.In, p.About, p.Needed, schema})
	}
	if r.Request != nil {
		if op.RequestBody, err = s.body(r.Request); err != nil {
			return "", nil, err
		}
		op.RequestBody.Required = !r.Optional
	}
	answer, err := s.body(r.Answer)
	if err != nil {
		return "", nil, err
	}
	answer.Description = "success"
	path = strings.Join(elems, "/")
	op.ID = operationID(r.Method, path)
	op.Responses = map[string]*apiBody{"200": answer, "default": {Ref: "#/components/responses/Error"}}
	return path, op, nil
}

// operationID returns the name of an operation in generated clients, such as getPackagesIdFiles.
func operationID(method, path string) string {
	id := strings.ToLower(method)
	for _, word := range strings.FieldsFunc(strings.TrimPrefix(path, "/api/v1/"), func(r rune) bool { return strings.ContainsRune("/{}-.", r) }) {
		id += strings.ToUpper(word[:1]) + word[1:]
	}
	return id
}

// body describes the body that has a Go type. If t is nil, the description is empty.
func (s *schemas) body(t reflect.Type) (*apiBody, error) {
	switch t {
	case nil:
		return &apiBody{}, nil
	case Content:
		return &apiBody{Content: map[string]apiMedia{"application/octet-stream": {}}}, nil
	}
	schema, err := s.of(t)
	return &apiBody{Content: map[string]apiMedia{"application/json": {schema}}}, err
}
