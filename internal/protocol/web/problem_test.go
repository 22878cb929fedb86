package web_test

import (
	"flag"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var update = flag.Bool("update", false, "write golden files and docs/reference/errors.md anew")

func writeFile(t *testing.T, name string, data []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, data, 0o644); err != nil {
		t.Fatal(err)
	}
}

// docs/reference/errors.md is the table, and the node serves its sections.
func TestErrorsPage(t *testing.T) {
	slow.Long(t)
	const file = "../../../docs/reference/errors.md"
	if *update {
		writeFile(t, file, []byte(web.ErrorsPage(apitest.Application)))
	}
	if page, _ := os.ReadFile(file); string(page) != web.ErrorsPage(apitest.Application) {
		t.Errorf("%s differs from the table (-update writes it anew)", file)
	}
	f := apitest.Start(t)
	f.Call("GET", "/errors", nil).Want(t, 200, web.ErrorsPage(apitest.Application))
	for _, e := range apitest.Application.ErrorTable() {
		f.Call("GET", "/errors/"+string(e.Code), nil).Want(t, 200, e.Markdown())
		if !strings.Contains(web.ErrorsPage(apitest.Application), "\n## "+string(e.Code)+"\n") {
			t.Errorf("the page has no section for %s", string(e.Code))
		}
	}
}

// The table is whole, in order, and knows every code that a node or the log can give.
func TestTableOfErrors(t *testing.T) {
	for _, code := range []api.Code{
		api.CodeKeyReused, api.CodeTableFull, api.CodeExpired, api.CodeSessionExpired,
		api.CodeBadCommand, api.CodeNoLeader, api.CodeOverload, api.CodeDraining,
		api.CodeBootstrapping, api.CodeQuarantined, api.CodeOutcomeUnknown,
		api.CodeTooManySessions, api.CodeFenced, api.CodeReplyForgotten, api.CodeWindowFull,
	} {
		if _, ok := apitest.Application.Explain(string(code)); !ok {
			t.Errorf("%s is not explained", code)
		}
	}
	if _, ok := apitest.Application.Explain("nonsense"); ok {
		t.Error("nonsense is explained")
	}
	last := 0
	for _, e := range apitest.Application.ErrorTable() {
		for _, s := range []string{string(e.Code), e.Title, e.Cause, e.Effect, e.Next} {
			if s == "" {
				t.Errorf("%s: something is left out", string(e.Code))
			}
		}
		for _, o := range e.Outcomes {
			if !slices.Contains([]string{apitest.NotApplied, apitest.Applied, apitest.Unknown}, string(o)) {
				t.Errorf("%s: outcome %q", string(e.Code), o)
			}
		}
		least := 999
		if len(e.Statuses) > 0 {
			least = slices.Min(e.Statuses)
		}
		if least < last || len(e.Outcomes) == 0 {
			t.Errorf("%s is out of order", string(e.Code))
		}
		last = least
	}
}

// The type of a problem leads to its explanation, also where somebody's own server has the front
// below a path.
func TestTypeBelowAPath(t *testing.T) {
	f := apitest.Start(t)
	ours := http.StripPrefix("/our", f.API)
	ask := func(method, path string) string {
		t.Helper()
		r := httptest.NewRequest(method, path, nil)
		r.Host = "localhost"
		r.Header.Set("Idempotency-Key", "k")
		w := httptest.NewRecorder()
		ours.ServeHTTP(w, r)
		return w.Body.String()
	}
	refused := ask("POST", "/our/v1/stacks/a/pop")
	for _, body := range []string{refused, ask("GET", "/our/v1/requests/k")} {
		_, after, _ := strings.Cut(body, `"type":"`)
		link, _, _ := strings.Cut(after, `"`)
		if page := ask("GET", link); !strings.HasPrefix(page, "## no_such_stack") {
			t.Errorf("%s\n  has the type %q, where there is %s", body, link, page)
		}
	}
}
