package symhttp_test

import (
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
)

// TestDescription checks that the API description is valid and has a summary for each route.
func TestDescription(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := ask(t, start(t, testConfig(), w.public(t)), "GET", "/api/v1/openapi.json")
	doc, err := openapi3.NewLoader().LoadFromData(a.body)
	if err == nil {
		err = doc.Validate(t.Context())
	}
	if err != nil || a.StatusCode != 200 || doc.Info.Version != "test" {
		t.Fatalf("GET = %d %.200s, %v", a.StatusCode, a.body, err)
	}
	described := map[string]string{} // roles by method and summary
	for path, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			if op.Summary == "" || described[op.Summary] != "" {
				t.Errorf("%s %s has the summary %q, want one of its own", method, path, op.Summary)
			}
			described[op.Summary] = method + " " + path
		}
	}
	if routes := apiRoutes(t); len(described) != len(routes) {
		t.Errorf("%d of %d routes are described", len(described), len(routes))
	}
}
