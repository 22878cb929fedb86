package storehttp_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// Transactions, with every reply byte for byte.
func TestTransactions(t *testing.T) {
	f := apitest.Start(t)
	f.Call("PUT", "/v1/kv/cfg", []byte("a"))
	for _, c := range []struct{ body, reply string }{
		{`{}`, `{"succeeded":true,"results":[],"index":3}`},
		{`{"if":[{"key":"cfg","revision":"r2"},{"key":"lock","exists":false},{"stack":"jobs","size":0}],` +
			`"then":[{"do":"put","key":"cfg","value":"b","ttl":"30s"},{"do":"push","stack":"jobs","value":"10"},` +
			`{"do":"decide","name":"hour","value":"dawn"}],"else":[{"do":"get","key":"cfg"}]}`,
			`{"succeeded":true,"results":[{"revision":"r4"},{"size":1,"index":4},` +
				`{"value":"dawn","won":true,"index":4}],"index":4}`},
		{`{"if":[{"stack":"jobs","size":0}],"else":[{"do":"get","key":"cfg"},{"do":"get","name":"hour"},` +
			`{"do":"pop","stack":"jobs","count":20000},{"do":"describe","stack":"jobs"},{"do":"listKeys","limit":1}]}`,
			`{"succeeded":false,"results":[{"value":"b","revision":"r4"},{"value":"dawn","won":false,"index":4},` +
				`{"values":["10"],"empty":false,"size":0,"index":5},{"name":"jobs","size":0},` +
				`{"keys":[{"key":"cfg","revision":"r4"}],"next":""}],"index":5}`},
		{`{"if":[{"key":"cfg","value":"Yg==","encoding":"base64"},{"name":"hour","exists":true}],` +
			`"then":[{"encoding":"base64","value":"/w==","key":"k","do":"put"},{"key":"k","do":"getKey"},` +
			`{"do":"push","stack":"s","values":["1","2"],"end":"bottom"},{"do":"incr","key":"n","by":-2}]}`,
			`{"succeeded":true,"results":[{"revision":"r6"},{"value":"/w==","revision":"r6","encoding":"base64"},` +
				`{"size":2,"index":6},{"value":-2}],"index":6}`},
	} {
		f.JSON("POST", "/v1/txn", c.body).Want(t, 200, c.reply+"\n")
	}
}

// A step that cannot be done is named, and nothing is done. A repeat hears the same, and so does
// who asks later.
func TestAStepThatCannotBeDone(t *testing.T) {
	f := apitest.Start(t)
	f.Call("PUT", "/v1/kv/a", []byte("x"))
	const body = `{"then":[{"do":"delete","key":"a"},{"do":"incr","key":"b"},{"do":"pop","stack":"c"}]}`
	for range 2 {
		a := f.JSON("POST", "/v1/txn", body, "Idempotency-Key", "k")
		p := a.WantProblem(t, 404, "no_such_stack", "applied")
		if !strings.Contains(a.Body, `,"step":3}`) || p.Detail != `Step 3: There is no stack "c".` {
			t.Errorf("it answers %s", a.Body)
		}
	}
	f.JSON("POST", "/v1/txn", `{"then":[{"do":"get","name":"d"}]}`).
		WantProblem(t, 404, "undecided", "applied")
	if a := f.Call("GET", "/v1/requests/k", nil); !strings.Contains(a.Body, `,"step":3}`) {
		t.Errorf("later it answers %s", a.Body)
	}
	f.Call("GET", "/v1/kv/a", nil).Want(t, 200, "x")
	f.JSON("POST", "/v1/txn", `{"then":[{"do":"push","stack":"s","values":["a","`+"\xc3\xa9"+`"]}]}`,
		"Idempotency-Key", "l")
	f.Call("GET", "/v1/requests/l", nil).Want(t, 200,
		`{"outcome":"applied","result":{"succeeded":true,"results":[{"size":2,"index":6}],"index":6}}`+"\n")
}

func TestBadTransactions(t *testing.T) {
	f := apitest.Start(t)
	before := f.Service.Ops()
	for body, says := range map[string]string{
		`{"then":[{"do":"fly"}]}`:                                         `Unknown operation "fly"`,
		`{"then":[{"do":"size","stack":"a"},{"do":"put","key":"a"}]}`:     "Item 2 of then: The step has no value",
		`{"then":[{"do":"put","value":"a"}]}`:                             "key is missing",
		`{"then":[{"do":"push","key":"a","value":"a"}]}`:                  `Unknown field "key"`,
		`{"then":[{"do":"push","stack":"a","value":"a","values":["b"]}]}`: "only one of them",
		`{"then":[{"do":"push","stack":"a","values":[]}]}`:                "no value",
		`{"then":[{"do":"put","key":"a","value":"a","ttl":"soon"}]}`:      "ttl is",
		`{"then":[{"do":"pop","stack":"a","wait_ms":5}]}`:                 `Unknown field "wait_ms"`,
		`{"then":[{"do":"pop","stack":"a","count":0}]}`:                   "count is 0",
		`{"then":[{"do":"txn"}]}`:                                         `Unknown operation "txn"`,
		`{"then":[{"do":"push","stack":"a","value":"a","create":"x"}]}`:   "true or false",
		`{"then":{}}`:                                    "array of objects",
		`{"then":[[[]]]}`:                                "an object",
		`{"if":[{"key":"a"}]}`:                           "A condition must name",
		`{"if":[{"exists":true}]}`:                       "A condition must name",
		`{"if":[{"key":"a","size":1}]}`:                  "A condition must name",
		`{"if":[{"key":"a","exists":true,"value":"b"}]}`: "A condition must name",
		`{"if":[{"key":"a","revision":"12"}]}`:           "The revision is",
		`{"then":[` + strings.Repeat(`{"do":"listKeys"},`, 128) + `{"do":"listKeys"}]}`: "Item 129 of then: The list may have at most 128",
	} {
		a := f.JSON("POST", "/v1/txn", body)
		if a.Status != 400 || !strings.Contains(strings.ReplaceAll(a.Body, `\"`, `"`), says) {
			t.Errorf("%.100s: %d %s", body, a.Status, a.Body)
		}
	}
	if after := f.Service.Ops(); after != before {
		t.Errorf("%d requests took effect", after-before)
	}
}

// The advice in a refusal is that of the step's own operation, wherever the step has its "do".
func TestTransactionAdvice(t *testing.T) {
	f := apitest.Start(t)
	const putFields = "this object accepts do, key, value, ttl,"
	for step, want := range map[string]string{
		`{"do":"put","key":"a","value":"1","ttl_ms":5}`:       putFields,
		`{"x":{"do":["}",{}]},"y":null,"do":"put","key":"a"}`: putFields,
		`{"do":"push","stack":"a","value":{"to":"anna"}}`:     "encode it as a string",
		`{"values":[{"to":"anna"}],"stack":"a","do":"push"}`:  "encode it as a string",
		`{"do":"pop","stack":"a","count":{}}`:                 "count must be a number",
		`{"do":"pop","stack":"a" "count":1}`:                  "expected a comma",
		`{"do":"pop","stack":"a","do":"put"}`:                 "given twice",
		`{"do":"get","kye":"a"}`:                              "must name its object in the field",
		`{"do":"get","key":a}`:                                "expected a string in double quotes",
		`{"count":1.,"do":"pop","stack":"a"}`:                 "at byte 21: invalid character",
		`{"do":"push","stack":"a","value":"","values":[""]}`:  "both value and values",
		`{"do":null}`:                        "do is null",
		`{"op":"put","key":"a","value":"1"}`: "The step has no",
	} {
		a := f.JSON("POST", "/v1/txn", `{"then":[`+step+`]}`)
		isMisleading := strings.Contains(a.Body, "Content-Type") || strings.Contains(a.Body, "lease_ms")
		if a.Status != 400 || !strings.Contains(a.Body, want) || isMisleading {
			t.Errorf("%s: %d %s", step, a.Status, a.Body)
		}
	}
}

func TestTransactionWithoutABody(t *testing.T) {
	f := apitest.Start(t)
	f.Call("POST", "/v1/txn", nil).WantProblem(t, 400, "empty_body", "not_applied")
	f.JSON("POST", "/v1/txn", "").WantProblem(t, 400, "empty_body", "not_applied")
}

// The schemas of steps and results refuse what is mistyped. The harness checks that they allow all
// that the other tests send and receive.
func TestTransactionSchemas(t *testing.T) {
	for schema, texts := range map[string][]string{
		"Step": {
			`{"do":"pop"}`, `{"do":"pop","stack":"a","count":"1"}`, `{"do":"put","key":"a"}`,
			`{"do":"push","stack":"a","value":"b","create":"false"}`, `{"do":"incr","key":"a","ttl":"1s"}`,
			`{"do":"ack","stack":"a"}`,
		},
		"StepResult": {`{}`, `{"size":"1"}`, `{"revision":1}`},
	} {
		for _, text := range texts {
			var value any
			if err := json.Unmarshal([]byte(text), &value); err != nil {
				t.Fatal(err)
			}
			var invalid *jsonschema.ValidationError
			if err := apitest.StoreDocument().Validate("/components/schemas/"+schema, value); !errors.As(err,
				&invalid) {
				t.Errorf("%s as a %s: %v", text, schema, err)
			}
		}
	}
}
