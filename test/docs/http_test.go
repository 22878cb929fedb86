package docs

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// TestRoutes compares http.md with openapi.json: each route has a section, and the page names all
// errors that nodes answer with.
func TestRoutes(t *testing.T) {
	text, err := os.ReadFile(root + "/docs/reference/http.md")
	must(t, err)
	sections := map[string]string{} // by route, such as GET /v1/kv
	route := regexp.MustCompile("`([A-Z]+ /[^`]*)`")
	for _, section := range strings.Split(string(text), "\n### ") {
		heading, _, _ := strings.Cut(section, "\n")
		for _, found := range route.FindAllStringSubmatch(heading, -1) {
			sections[found[1]] = section
		}
	}

	front := webtest.NewAPI(webtest.New())
	var api map[string]any
	must(t, json.Unmarshal(front.OpenAPI(), &api))
	for path, methods := range api["paths"].(map[string]any) {
		for method, operation := range methods.(map[string]any) {
			if method == "parameters" { // of all methods
				continue
			}
			route := strings.ToUpper(method) + " " + path
			if sections[route] == "" {
				t.Errorf("http.md has no section with the heading ### `%s`", route)
				continue
			}
			for _, want := range needed(api, operation.(map[string]any)) {
				if !strings.Contains(sections[route], want) {
					t.Errorf("http.md has no %s in the section of %s", want, route)
				}
			}
			delete(sections, route)
		}
	}
	for route := range sections {
		t.Errorf("http.md has a section for %s, which openapi.json does not have", route)
	}
	for _, e := range storeapi.Application.ErrorTable() {
		if len(e.Statuses) > 0 && !strings.Contains(string(text), "`"+string(e.Code)+"`") &&
			!strings.Contains(string(text), "errors.md#"+string(e.Code)) {
			t.Errorf("http.md does not name the error %s", string(e.Code))
		}
	}
}

// needed is what the section of an operation has: a request, the parameters in the query, and the
// errors by which it says that something is missing or not as expected.
func needed(api, operation map[string]any) []string {
	all := []string{"$ curl "}
	parameters, _ := operation["parameters"].([]any)
	for _, p := range parameters {
		if p := p.(map[string]any); p["in"] == "query" {
			all = append(all, p["name"].(string))
		}
	}
	for _, status := range []string{"404", "412"} {
		for _, code := range codes(api, operation["responses"].(map[string]any)[status]) {
			all = append(all, "errors.md#"+code)
		}
	}
	return all
}

// codes returns the error codes in a part of openapi.json.
func codes(api map[string]any, part any) (all []string) {
	switch part := part.(type) {
	case []any:
		for _, p := range part {
			all = append(all, codes(api, p)...)
		}
	case map[string]any:
		to, _ := part["$ref"].(string)
		if name, ok := strings.CutPrefix(to, "#/components/responses/"); ok {
			responses := api["components"].(map[string]any)["responses"].(map[string]any)
			return codes(api, responses[name])
		}
		if code, ok := part["code"].(map[string]any); ok {
			if one, ok := code["const"].(string); ok {
				all = append(all, one)
			}
			of, _ := code["enum"].([]any)
			for _, one := range of {
				all = append(all, one.(string))
			}
		}
		for _, p := range part {
			all = append(all, codes(api, p)...)
		}
	}
	return all
}
