package openapi

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/core/operation"
)

func TestMerge(t *testing.T) {
	for _, c := range []struct{ name, document, part, want string }{
		{"new members go first", `{"z":1,"a":2}`, `{"y":3,"b":4}`, `{"y":3,"b":4,"z":1,"a":2}`},
		{"objects merge", `{"a":{"b":1},"c":2}`, `{"a":{"d":3}}`, `{"a":{"d":3,"b":1},"c":2}`},
		{"new items go first", `{"a":[1,2]}`, `{"a":[3]}`, `{"a":[3,1,2]}`},
		{"empty values stay", `{"a":[],"b":{}}`, `{"a":[],"b":{}}`, `{"a":[],"b":{}}`},
		{"scalars replace", `{"a":"x","b":[1]}`, `{"a":"<&>","b":null}`, `{"a":"<&>","b":null}`},
		{"integers are exact", `{}`, `{"a":9223372036854775809}`, `{"a":9223372036854775809}`},
	} {
		var got bytes.Buffer
		err := json.Compact(&got, Merge([]byte(c.document), []byte(c.part)))
		if err != nil || got.String() != c.want {
			t.Errorf("%s: got %s, %v; want %s", c.name, &got, err, c.want)
		}
	}
}

func TestMergePanicsOnMalformedJSON(t *testing.T) {
	for _, part := range []string{`{"a":`, `[1,]`, `nonsense`} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s was merged", part)
				}
			}()
			Merge([]byte(`{}`), []byte(part))
		}()
	}
}

func statuses(o *Operation) string {
	return strings.Join(slices.Sorted(maps.Keys(o.Responses)), " ")
}

func TestAddOperationSharesPathItem(t *testing.T) {
	var d Document
	path := ParameterRefs("Name")
	d.AddOperation(&operation.Description{
		Name: "put", Route: "PUT /v1/{name}", Type: "key", Doc201: "Created.",
	}, Signature{
		Path: path, Body: RequestBodyRef("Nothing"),
		Problems: map[string]Response{"413": ResponseRef("Huge")},
	})
	d.AddOperation(&operation.Description{
		Name: "get", Route: "GET /v1/{name}", Read: true, AlwaysRaw: true,
	}, Signature{Path: path})

	item, _ := d.Paths.Get("/v1/{name}")
	if len(d.Paths) != 1 || len(item.Parameters) != 1 || item.Put == nil || item.Get == nil {
		t.Fatalf("got %s", d.JSON())
	}
	if got := statuses(item.Put); got != "200 201 400 403 408 410 413 415 422 429 500 503 504" {
		t.Errorf("the write has the statuses %s", got)
	}
	if got := statuses(item.Get); got != "200 304 400 403 429 500 503" {
		t.Errorf("the read has the statuses %s", got)
	}
	if got := item.Put.Responses["413"].Ref; got != "#/components/responses/Huge" {
		t.Errorf("the write's 413 is %s", got)
	}
}

func TestAddOperationServiceRead(t *testing.T) {
	op := &operation.Description{
		Name: "find", Route: "POST /v1/find", Read: true, Summary: "Finds\x01 \"jobs\".",
		Input: `{"type":"object","properties":{"limit":{"type":"integer"},"tags":{"type":"array"}}}`,
	}
	var d Document
	d.AddOperation(op, ServiceSignature(op, jsonvalue.InfoOf(op.Input).Properties))

	item, _ := d.Paths.Get("/v1/find")
	if item.Post.ID != "find" || item.Post.RequestBody == nil ||
		len(item.Post.Parameters) != len(readParameters) {
		t.Errorf("POST: %s", encode(item.Post))
	}
	if item.Get.ID != "findByGet" || item.Get.RequestBody != nil {
		t.Errorf("GET: %s", encode(item.Get))
	}
	want := `[{"name":"limit","in":"query","schema":{"type":"integer"}},` +
		`{"name":"tags","in":"query","content":{"application/json":{"schema":{"type":"array"}}}}]`
	if got := string(encode(item.Get.Parameters[:2])); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if !json.Valid(d.JSON()) {
		t.Errorf("invalid JSON: %s", d.JSON())
	}
}
