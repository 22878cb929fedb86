package apitest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// Document is a parsed openapi.json, against which exchanges are validated.
type Document struct {
	root       map[string]any
	Operations []*Operation

	mu       sync.Mutex
	compiler *jsonschema.Compiler
	compiled map[string]*jsonschema.Schema
}

// Operation is one method of one path.
type Operation struct {
	ID, Method, Path string
	PlainText        bool // a plain-text route, whose errors are one line of text
	Pointer          string
	Parameters       []string // their JSON pointers
	Responses        map[string]string
}

// documentURL is the URL under which the schema compiler stores the document.
const documentURL = "mem:///openapi.json"

// StoreAPI is an API with the store's routes, and without routes that tests have added.
var StoreAPI = webtest.NewAPI(webtest.New())

// StoreDocument returns the document that StoreAPI serves.
var StoreDocument = sync.OnceValue(func() *Document {
	d, err := readDocument(StoreAPI.OpenAPI())
	if err != nil {
		panic(err)
	}
	return d
})

func readDocument(text []byte) (*Document, error) {
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	d := &Document{
		root: value.(map[string]any), compiler: jsonschema.NewCompiler(),
		compiled: map[string]*jsonschema.Schema{},
	}
	if err := d.compiler.AddResource(documentURL, value); err != nil {
		return nil, err
	}
	paths := d.root["paths"].(map[string]any)
	for _, path := range sortedKeys(paths) {
		item := paths[path].(map[string]any)
		at := "/paths/" + pointerEscape(path)
		shared := d.list(at + "/parameters")
		for _, method := range sortedKeys(item) {
			if method == "parameters" {
				continue
			}
			o := &Operation{
				Method: strings.ToUpper(method), Path: path, Pointer: at + "/" + method,
				Responses: map[string]string{},
			}
			node := item[method].(map[string]any)
			o.ID = node["operationId"].(string)
			o.PlainText = node["tags"].([]any)[0] == "calls of old"
			o.Parameters = append(slices.Clone(shared), d.list(o.Pointer+"/parameters")...)
			for _, status := range sortedKeys(node["responses"].(map[string]any)) {
				_, o.Responses[status] = d.Resolve(o.Pointer + "/responses/" + status)
			}
			d.Operations = append(d.Operations, o)
		}
	}
	return d, nil
}

// sortedKeys returns the keys of a map in ascending order.
func sortedKeys[V any, M ~map[string]V](m M) (keys []string) {
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}

// pointerEscape escapes a key for use in a JSON pointer.
func pointerEscape(s string) string {
	return strings.NewReplacer("~", "~0", "/", "~1").Replace(s)
}

var pointerUnescaper = strings.NewReplacer("~1", "/", "~0", "~")

// Resolve returns the value at a JSON pointer, or nil, and the pointer after following $ref.
func (d *Document) Resolve(at string) (any, string) {
	var value any = d.root
	for step := range strings.SplitSeq(at[1:], "/") {
		key := pointerUnescaper.Replace(step)
		switch v := value.(type) {
		case map[string]any:
			value = v[key]
		case []any:
			var i int
			fmt.Sscan(key, &i)
			value = v[i]
		default:
			return nil, at
		}
	}
	if m, ok := value.(map[string]any); ok {
		if ref, ok := m["$ref"].(string); ok && !strings.HasPrefix(ref, "#/components/schemas") {
			return d.Resolve(ref[1:])
		}
	}
	return value, at
}

// list returns the JSON pointers of an array's items.
func (d *Document) list(at string) (places []string) {
	items, _ := d.Resolve(at)
	array, _ := items.([]any)
	for i := range array {
		_, place := d.Resolve(fmt.Sprintf("%s/%d", at, i))
		places = append(places, place)
	}
	return places
}

// Validate validates a value against the schema at a JSON pointer.
func (d *Document) Validate(at string, value any) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	schema := d.compiled[at]
	if schema == nil {
		var err error
		if schema, err = d.compiler.Compile(documentURL + "#" + at); err != nil {
			return err
		}
		d.compiled[at] = schema
	}
	return schema.Validate(value)
}

// find returns the operation for a request, or nil, and the documented methods of its path.
func (d *Document) find(method, path string) (*Operation, []string) {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	best := ""
	var methods []string
	var found *Operation
	for _, o := range d.Operations {
		if !matches(o.Path, path) || best != "" && o.Path != best && strings.Contains(o.Path, "{") {
			continue
		}
		if o.Path != best {
			best = o.Path
			methods = nil
			found = nil
		}
		methods = append(methods, o.Method)
		if o.Method == "GET" {
			methods = append(methods, "HEAD")
		}
		if o.Method == method {
			found = o
		}
	}
	slices.Sort(methods)
	return found, methods
}

func matches(template, path string) bool {
	want, got := strings.Split(template, "/"), strings.Split(path, "/")
	if len(want) != len(got) {
		return false
	}
	for i := range want {
		if want[i] != got[i] && !strings.HasPrefix(want[i], "{") {
			return false
		}
	}
	return true
}

// commonHeaders are headers that any reply may have.
var commonHeaders = []string{"Content-Type", "Content-Length", "Date", "X-Content-Type-Options",
	"Connection", "Cache-Control", "Vary",
	"Access-Control-Allow-Origin", "Access-Control-Expose-Headers"}

// checkReply validates a reply against the response at a JSON pointer.
func (d *Document) checkReply(at string, a Reply, head bool) error {
	headers, _ := d.Resolve(at + "/headers")
	known, _ := headers.(map[string]any)
	if known["Cache-Control"] == nil && a.Header.Get("Cache-Control") != "no-store" {
		return fmt.Errorf("it may be cached: Cache-Control is %q", a.Header["Cache-Control"])
	}
	for name := range a.Header {
		if known[name] == nil && !slices.Contains(commonHeaders, name) {
			return fmt.Errorf("the header %s is not documented", name)
		}
	}
	for _, name := range sortedKeys(known) {
		place := at + "/headers/" + name
		header, place := d.Resolve(place)
		values := a.Header[name]
		switch {
		case len(values) == 0 && header.(map[string]any)["required"] == true:
			return fmt.Errorf("the header %s is missing", name)
		case len(values) == 0:
			continue
		}
		err := d.Validate(place+"/schema", values[0])
		if err != nil && d.Validate(place+"/schema", json.Number(values[0])) != nil {
			return fmt.Errorf("the header %s: %w", name, err)
		}
	}
	content, _ := d.Resolve(at + "/content")
	media, _, _ := mime.ParseMediaType(a.Header.Get("Content-Type"))
	switch {
	case content == nil && a.Body != "":
		return fmt.Errorf("a body where none is documented")
	case content == nil || head:
		return nil
	case content.(map[string]any)[media] == nil:
		return fmt.Errorf("a body of type %q is not documented", media)
	}
	var value any = a.Body
	if strings.HasSuffix(media, "/json") || strings.HasSuffix(media, "+json") {
		var err error
		if value, err = jsonschema.UnmarshalJSON(strings.NewReader(a.Body)); err != nil {
			return err
		}
	}
	return d.Validate(at+"/content/"+pointerEscape(media)+"/schema", value)
}

// checkRequest validates the parameters and body of a request that the server has accepted.
func (d *Document) checkRequest(o *Operation, r *http.Request, body []byte) error {
	for _, at := range o.Parameters {
		p, _ := d.Resolve(at)
		name := p.(map[string]any)["name"].(string)
		var values []string
		switch p.(map[string]any)["in"] {
		case "query":
			values = r.URL.Query()[name]
		case "header":
			values = r.Header[name]
		}
		for _, v := range values {
			err := d.Validate(at+"/schema", words.Keyword(v)) // any letter case will do
			isBoolean := v == "true" || v == "false"
			if isBoolean && d.Validate(at+"/schema", v == "true") == nil {
				continue
			}
			if err != nil && d.Validate(at+"/schema", json.Number(words.Keyword(v))) != nil {
				return fmt.Errorf("the parameter %s: %w", name, err)
			}
		}
	}
	media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if media != "application/json" || len(body) == 0 {
		return nil
	}
	_, at := d.Resolve(o.Pointer + "/requestBody")
	at += "/content/" + pointerEscape(media) + "/schema"
	if schema, _ := d.Resolve(at); schema == nil {
		return nil // where one line of text is wanted, the type says nothing
	}
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(bytes.TrimPrefix(body, []byte("\ufeff"))))
	if err != nil {
		return err
	}
	if fields, ok := value.(map[string]any); ok {
		for _, name := range []string{"end", "encoding"} {
			if s, ok := fields[name].(string); ok {
				fields[name] = words.Keyword(s)
			}
		}
	}
	return d.Validate(at, value)
}

// check validates an exchange. It returns the documented operation and response status that match,
// if there are any.
func (d *Document) check(r *http.Request, sent []byte, a Reply) (*Operation, string, error) {
	o, methods := d.find(r.Method, sentPath(r.URL))
	head := r.Method == http.MethodHead
	problems := "/components/responses/"
	switch {
	case r.Method == http.MethodOptions && a.Header["Access-Control-Allow-Methods"] != nil:
		return nil, "", nil // a browser's preflight request is no operation
	case o == nil && a.Status == http.StatusForbidden && isPlainText(r.URL.Path):
		return nil, "", d.checkReply(problems+"ErrorLine", a, head)
	case o == nil && a.Status == http.StatusForbidden:
		return nil, "", d.checkReply(problems+"Forbidden", a, head)
	case o == nil && a.Status == http.StatusUnauthorized:
		return nil, "", d.checkReply(problems+"Unauthenticated", a, head)
	case methods == nil && a.Status == http.StatusNotFound:
		return nil, "", d.checkReply(problems+"NotFound", a, head)
	case methods == nil:
		return nil, "", fmt.Errorf("the path is not in the document")
	case o == nil:
		if allow := strings.Join(methods, ", "); a.Header.Get("Allow") != allow || a.Status != 405 {
			return nil, "", fmt.Errorf("the document has %s here; Allow has %s", allow,
				a.Header.Get("Allow"))
		}
		a.Header = a.Header.Clone()
		a.Header.Del("Allow")
		if isPlainText(r.URL.Path) {
			return nil, "", d.checkReply(problems+"ErrorLine", a, head)
		}
		return nil, "", d.checkProblem("", a, head)
	}
	key := fmt.Sprint(a.Status)
	if o.Responses[key] == "" {
		key = key[:1] + "XX"
	}
	at := o.Responses[key]
	if at == "" {
		return o, "", fmt.Errorf("the status is not documented")
	}
	if err := d.checkReply(at, a, head); err != nil {
		return o, "", err
	}
	if a.Status >= 400 && !o.PlainText && o.ID != "profile" { // these document a line of text
		return o, key, d.checkProblem(o.ID, a, head)
	}
	if a.Status < 400 {
		return o, key, d.checkRequest(o, r, sent)
	}
	return o, key, nil
}

func isPlainText(path string) bool {
	o, _ := StoreDocument().find("POST", path)
	return o != nil && o.PlainText
}

// checkProblem checks that an error's body agrees with the reply's status and headers, and with the
// table of errors.
func (d *Document) checkProblem(operation string, a Reply, head bool) error {
	if head {
		return nil
	}
	var p Problem
	if err := json.Unmarshal([]byte(a.Body), &p); err != nil {
		return err
	}
	if p.Status != a.Status || p.Type != "/errors/"+p.Code ||
		p.RequestID != a.Header.Get("Drystone-Request-Id") {
		return fmt.Errorf("the problem does not agree with its reply")
	}
	e, known := Application.Explain(p.Code)
	if !known && a.Status != http.StatusInternalServerError {
		return fmt.Errorf("the code %s is not in the table of errors", p.Code)
	}
	if known && (!slices.Contains(e.Statuses, p.Status) || !slices.Contains(e.Outcomes,
		gateway.Outcome(p.Outcome))) {
		return fmt.Errorf("%s: the table of errors has %s with %v and %v, not %d and %s", operation,
			p.Code, e.Statuses, e.Outcomes, p.Status, p.Outcome)
	}
	return nil
}
