package docs

import (
	"encoding/json"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// http.md shows how to use each public route, and leaves the lists of fields, parameters and errors
// to openapi.json. These tests check that nothing is missing from both.

// unlistedRoutes are only in openapi.json, because no user has a reason to call them.
var unlistedRoutes = []string{
	"GET /v1/faults/replies/{key}", "PUT /v1/faults/replies/{key}", // between nodes
	"GET /v1/browse", "GET /page/{file}", "GET /page/vendor/{file}", // for the dashboard
	"POST /v1/import", "POST /v1/import/check", // the binary batches of drystone import
	"DELETE /v1/requests/{session}/{seq}", // always fails
}

// backupAlias is another path for GET /v1/backup, so it has no example of its own.
const backupAlias = "GET /v1/drystone.backup"

// TestRoutes checks that each public route has a section with an example, and that each of its
// query parameters is in that section or has a description in openapi.json.
func TestRoutes(t *testing.T) {
	sections := map[string]string{} // by route, such as GET /v1/kv
	route := regexp.MustCompile("`([A-Z]+ /[^`]*)`")
	for _, section := range strings.Split(readHTTPPage(t), "\n### ") {
		heading, _, _ := strings.Cut(section, "\n")
		for _, found := range route.FindAllStringSubmatch(heading, -1) {
			sections[found[1]] = section
		}
	}

	api, operations := readOpenAPI(t)
	for route, operation := range operations {
		section := sections[route]
		if slices.Contains(unlistedRoutes, route) {
			if section != "" {
				t.Errorf("http.md has a section for %s, which is in unlistedRoutes", route)
			}
			continue
		}
		if section == "" || route != backupAlias && !hasExample(t, section, route) {
			t.Errorf("http.md has no section with the heading ### `%s` and an example", route)
		}
		for _, object := range objects(api, operation["parameters"]) {
			name, _ := object["name"].(string)
			if object["in"] == "query" && object["description"] == nil &&
				!strings.Contains(section, name) {
				t.Errorf("neither http.md nor openapi.json explains the parameter %s of %s", name, route)
			}
		}
	}
	for _, route := range slices.Concat(slices.Collect(maps.Keys(sections)), unlistedRoutes) {
		if operations[route] == nil {
			t.Errorf("openapi.json does not have the route %s", route)
		}
	}
}

var (
	pathParameter = regexp.MustCompile(`\{\w+\}`)
	curlMethod    = regexp.MustCompile(` -X (\w+)`)
)

// hasExample reports whether a section has a curl command with the method and the path of a route.
// Several routes can share a section.
func hasExample(t *testing.T, section, route string) bool {
	t.Helper()
	method, path, _ := strings.Cut(route, " ")
	pattern := pathParameter.ReplaceAllLiteralString(path, `[^/\s]+`)
	address := regexp.MustCompile(`localhost:12380` + pattern + `['?\s]`)
	return slices.ContainsFunc(readSteps(t, section), func(s step) bool {
		return address.MatchString(s.typed) && methodOfCurl(s.typed) == method
	})
}

// methodOfCurl returns the HTTP method that a curl command sends.
func methodOfCurl(command string) string {
	if found := curlMethod.FindStringSubmatch(command); found != nil {
		return found[1]
	}
	if strings.Contains(command, " -d ") || strings.Contains(command, " --json ") {
		return "POST"
	}
	return "GET"
}

// TestRouteErrors checks that each error code with an HTTP status is in the responses of a route in
// openapi.json, or else on the page.
func TestRouteErrors(t *testing.T) {
	page := readHTTPPage(t)
	api, operations := readOpenAPI(t)
	listed := map[any]bool{}
	for _, operation := range operations {
		for _, object := range objects(api, operation["responses"]) {
			code, _ := object["code"].(map[string]any)
			listed[code["const"]] = true
			choices, _ := code["enum"].([]any)
			for _, choice := range choices {
				listed[choice] = true
			}
		}
	}
	for _, e := range storeapi.Application.ErrorTable() {
		code := string(e.Code)
		if len(e.Statuses) > 0 && !listed[code] && !strings.Contains(page, "`"+code+"`") {
			t.Errorf("neither http.md nor openapi.json names the error %s", code)
		}
	}
}

// TestRouteFields checks that openapi.json describes the fields and headers that http.md leaves to
// it.
func TestRouteFields(t *testing.T) {
	api, operations := readOpenAPI(t)
	for route, names := range map[string]string{
		"POST /v1/stacks/{name}/push":    "at uniques keep_ms group_concurrency duplicate parked",
		"POST /v1/stacks/{name}/reserve": "lease_ms backoff_ms max_backoff_ms max_deliveries wait_ms",
		"POST /v1/stacks/{name}/nack":    "delay_ms error count dead dead_blocked",
		"POST /v1/stacks/{name}/cancel":  "free freed removed left",
		"POST /v1/stacks/{name}/limit":   "concurrency rate per_ms",
		"GET /v1/stacks/{name}/leases":   "worker running_ms",
		"GET /v1/stacks/{name}/groups":   "waiting parked job error",
		"GET /v1/stacks/{name}/dead":     "job failed_at",
		"GET /v1/stacks/{name}/history":  "at held done failed",
		"GET /v1/queues":                 "group done failed kept parked throttled_ms",
		"GET /v1/queue-overview":         "total troubles truncated",
		"GET /v1/objects/{name}":         "truncated",
		"GET /v1/export":                 "Drystone-Unique-Names Drystone-Limited-Stacks",
		"POST /v1/faults":                "id drop type stall_ms fail_sync fire do",
		"GET /v1/status/members":         "condition problems nodes next",
		"POST /v1/members":               "name peer added invited_names non_voter",

		"GET /v1/status": "memory_bytes heap_bytes max_heap_bytes disk_free_bytes backup_age_ms " +
			"tokens_digest Drystone-Role Drystone-Prefix Drystone-Bare-Request",
	} {
		// Leave out the error responses, because a problem also has the fields type and next.
		operation := operations[route]
		success := operation["responses"].(map[string]any)["200"]
		described := map[string]bool{}
		for _, object := range objects(api, []any{operation["requestBody"], success}) {
			for name, value := range object {
				if field, ok := value.(map[string]any); ok && field["description"] != nil {
					described[name] = true
				}
			}
		}
		for name := range strings.FieldsSeq(names) {
			if !described[name] {
				t.Errorf("openapi.json does not describe %s of %s", name, route)
			}
		}
	}
}

func readHTTPPage(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(root + "/docs/reference/http.md")
	must(t, err)
	return string(text)
}

// readOpenAPI returns the store's openapi.json, and its operations by route, such as GET /v1/kv.
func readOpenAPI(t *testing.T) (api map[string]any, operations map[string]map[string]any) {
	t.Helper()
	must(t, json.Unmarshal(webtest.NewAPI(webtest.New()).OpenAPI(), &api))
	operations = map[string]map[string]any{}
	for path, methods := range api["paths"].(map[string]any) {
		for method, operation := range methods.(map[string]any) {
			if method != "parameters" { // those of all methods
				operations[strings.ToUpper(method)+" "+path] = operation.(map[string]any)
			}
		}
	}
	return api, operations
}

// objects returns the JSON objects in a part of openapi.json, and in the components to which that
// part refers.
func objects(api map[string]any, part any) (all []map[string]any) {
	visited := map[string]bool{}
	var visit func(part any)
	visit = func(part any) {
		switch part := part.(type) {
		case []any:
			for _, element := range part {
				visit(element)
			}
		case map[string]any:
			all = append(all, part)
			for _, value := range part {
				visit(value)
			}
			if ref, ok := part["$ref"].(string); ok && !visited[ref] {
				visited[ref] = true
				kind, name, _ := strings.Cut(strings.TrimPrefix(ref, "#/components/"), "/")
				visit(api["components"].(map[string]any)[kind].(map[string]any)[name])
			}
		}
	}
	visit(part)
	return all
}
