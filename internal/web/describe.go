package web

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/store"
)

// describeOperations is what openapi.json says of the store's operations. Those of one path stand
// together.
func describeOperations() []byte {
	var paths []string
	var of string
	var methods []string
	end := func() {
		if of != "" {
			paths = append(paths, member(of, object(4, methods...)))
		}
	}
	for _, o := range store.Operations.All {
		method, path := o.Path()
		if path != of {
			end()
			of, methods = path, nil
			if strings.Contains(path, "{name}") {
				methods = append(methods, `"parameters": [`+component("parameters", "StackName")+`]`)
			}
		}
		methods = append(methods, member(strings.ToLower(method), describe(o)))
	}
	end()
	return []byte(object(0, member("paths", object(2, paths...)), describeSteps()))
}

// object is one of JSON with a member a line, indented by so much. Members that are empty are left
// out.
func object(indent int, members ...string) string { return block(indent, "{", "}", members) }

func block(indent int, opens, ends string, members []string) string {
	line := "\n" + strings.Repeat(" ", indent)
	text := opens
	for _, m := range members {
		if m != "" {
			text += line + "  " + m + ","
		}
	}
	return strings.TrimSuffix(text, ",") + line + ends
}

func member(name, value string) string { return strconv.Quote(name) + ": " + value }

// component refers to something that several operations share.
func component(kind, name string) string {
	return fmt.Sprintf(`{"$ref": "#/components/%s/%s"}`, kind, name)
}

func describe(o *store.Operation) string {
	fields := o.New().Fields()
	var parameters []string
	for _, f := range fields {
		if f.In == operation.Query {
			parameters = append(parameters, fmt.Sprintf(
				`{"name": %q, "in": "query", "description": %q, "schema": %s}`, f.Name, f.About, schemaOf(f)))
		}
	}
	shared, body := "IdempotencyKey Session Seq Ack Timeout", describeBody(fields)
	switch {
	case o.Read:
		shared, body = "Consistency MaxStale MinIndex Timeout", ""
		if o.Raw {
			shared = "IfMatch IfChanged " + shared
		}
	case expects(o):
		shared = "IfMatch IfNoneMatch " + shared
	}
	for name := range strings.FieldsSeq(shared) {
		parameters = append(parameters, component("parameters", name))
	}
	return object(6,
		fmt.Sprintf(`"operationId": %q, "tags": [%q]`, o.Name, o.Type+"s"),
		member("summary", strconv.Quote(o.Summary)),
		member("parameters", block(8, "[", "]", parameters)),
		body,
		member("responses", object(8, describeResponses(o)...)))
}

// expects says whether callers may say what they expect of the thing.
func expects(o *store.Operation) bool {
	return slices.ContainsFunc(o.New().Fields(), func(f operation.Field) bool {
		return f.In == operation.Header
	})
}

// schemaOf is what a field of an argument may be. Its value is the default.
func schemaOf(f operation.Field) string {
	about := ""
	if f.In == operation.Body && f.About != "" {
		about = `, "description": ` + strconv.Quote(f.About)
	}
	switch v := f.Value.(type) {
	case *uint64:
		most := ""
		if f.In == operation.Query && f.Most > 0 {
			most = fmt.Sprintf(`, "maximum": %d`, f.Most)
		}
		if f.Missing() {
			return fmt.Sprintf(`{"type": "integer", "minimum": %d%s%s}`, f.Least, most, about)
		}
		return fmt.Sprintf(`{"type": "integer", "minimum": %d%s, "default": %d%s}`, f.Least, most, *v, about)
	case *int64:
		return fmt.Sprintf(`{"type": "integer", "default": %d%s}`, *v, about)
	case operation.Wait:
		return fmt.Sprintf(`{"type": "integer", "minimum": 0, "maximum": %d, "default": 0%s}`, maxWaitMs,
			about)
	case *operation.Duration:
		return `{"type": "string", "minLength": 1}`
	case *operation.Not:
		return fmt.Sprintf(`{"enum": ["true", "false", "1", "0"], "default": "%t"}`, !*v)
	case operation.Choice:
		return component("schemas", v.Schema)
	case *[]store.Condition:
		return `{"type": "array", "items": {"$ref": "#/components/schemas/Condition"}` + about + `}`
	case *[]store.Step:
		return `{"type": "array", "items": {"$ref": "#/components/schemas/Step"}` + about + `}`
	case *[][]byte:
		return `{"type": "array", "minItems": 1, "items": {"type": "string"}}`
	}
	return `{"type": "string"}`
}

// aboutValues is said of every body that holds values.
const aboutValues = `A body typed application/json, or …+json, holds values; it is UTF-8, with or without a ` +
	`byte-order mark. Any other, also what curl -d sends, is the bytes of one value, as they are: several are ` +
	`sent as with curl --json '{"values":["1","2"]}'. `

// aboutValue is said of every body that holds one value.
const aboutValue = `The bytes of the value, as they are. A body typed application/json, or …+json, has it in ` +
	`the field value. `

const encodingOfValues = `"encoding": {"enum": ["", "base64"], "description": "base64: all values are, being ` +
	`bytes of any kind. Empty is as if left out."}`

func describeBody(fields []operation.Field) string {
	var properties, required []string
	values, holds, needed := "", "", false
	for _, f := range fields {
		if f.In != operation.Body {
			continue
		}
		switch f.Value.(type) {
		case *[][]byte:
			holds, values, f.About = f.Name, aboutValues+f.About, ""
		case *[]byte:
			holds, values, f.About = f.Name, aboutValue+f.About, ""
		case *[]store.Step:
			needed = true
		}
		if f.Missing() {
			required = append(required, f.Name)
		}
		properties = append(properties, member(f.Name, schemaOf(f)))
	}
	switch {
	case properties == nil:
		return member("requestBody", component("requestBodies", "Nothing"))
	case holds == "":
		return member("requestBody", object(8, fmt.Sprintf(`"required": %t`, needed || required != nil),
			`"content": {"application/json": {"schema": `+schema(10, required, properties)+`}}`))
	}
	return member("requestBody", object(8, `"required": true`,
		member("description", strconv.Quote(strings.TrimSpace(values))),
		member("content", object(10,
			`"application/json": {"schema": `+schema(12, []string{holds},
				append(properties, encodingOfValues))+`}`,
			`"application/octet-stream": {"schema": {}}`))))
}

// schema is that of an object which has these properties and no others.
func schema(indent int, required, properties []string) string {
	first := `"type": "object", "additionalProperties": false`
	if required != nil {
		first += `, "required": ["` + strings.Join(required, `", "`) + `"]`
	}
	all := "{" + properties[0] + "}"
	if len(properties) > 1 {
		all = object(indent+2, properties...)
	}
	return object(indent, first, member("properties", all))
}

// components are members that refer to what several operations share, as in "400=BadRequest".
func components(kind, all string) (members []string) {
	for pair := range strings.FieldsSeq(all) {
		name, of, _ := strings.Cut(pair, "=")
		members = append(members, member(name, component(kind, of)))
	}
	return members
}

func describeResponses(o *store.Operation) []string {
	headers, replayed := "Drystone-Index=Index Drystone-Term=Term Drystone-Stale-Ms=StaleMs "+
		"Drystone-Op=Op", ""
	if !o.Read {
		headers = "Drystone-Index=Index Drystone-Request-Id=RequestId"
		replayed = " Idempotency-Replayed=Replayed"
	}
	if o.MayWait() {
		headers += "IfSent"
	}
	if o.Type == "transaction" {
		headers += " Drystone-Op=Op"
	}
	if o.Bytes {
		headers = "Vary=Vary " + headers
	}
	if o.Type == "key" && strings.Contains(o.Route, "{name}") && !o.Frees {
		headers += " ETag=Revision"
	}
	response := func(status, about, headers string, content ...string) string {
		return member(status, object(10, append([]string{
			member("description", strconv.Quote(about)),
			member("headers", object(12, components("headers", headers)...)),
		}, content...)...))
	}
	if !o.Bytes {
		content := `"content": {"application/octet-stream": {"schema": {}}}`
		if !o.Raw {
			content = `"content": {"application/json": {"schema": ` + replySchema(12, o.Reply) + `}}`
		}
		all := []string{response("200", o.Answer, headers+replayed, content)}
		if o.Created != "" {
			all = append(all, response("201", o.Created, headers+replayed, content))
		}
		if o.Raw {
			all = append(all, response("304", "The value is that of the If-None-Match.", headers))
		}
		return append(all, describeProblems(o)...)
	}
	about := o.Answer + " Raw bytes when Accept asks for application/octet-stream."
	return append([]string{
		response("200", about, headers+replayed, member("content", object(12,
			`"application/json": {"schema": `+replySchema(14, o.Reply)+`}`,
			`"application/octet-stream": {"schema": {}}`))),
		response("204", "Raw bytes were asked for, and the stack is empty.",
			headers+" Drystone-Empty=Empty"+replayed),
	}, describeProblems(o)...)
}

// missing are the responses that say that nothing of a type is there.
var missing = map[string]string{
	"stack": "404=NoSuchStack ", "key": "404=NoSuchKey ", "decision": "404=Undecided ",
	"transaction": "404=MissingInStep ",
}

func describeProblems(o *store.Operation) []string {
	nothing, others, late := "", "", ""
	if (namesThing(o) || o.Type == "transaction") && !o.Makes {
		nothing = missing[o.Type]
	}
	switch {
	case !o.Read:
		others = "408=BodyTimeout 409=Conflict 410=Gone 413=TooLarge 415=MediaType 422=KeyReused "
		late = " 504=Unknown"
		if o.Type == "transaction" {
			others = strings.Replace(others, "=TooLarge", "=TransactionTooLarge", 1)
		}
		if expects(o) {
			others = "412=RevisionMismatch " + others
		}
	case o.Raw:
		others = "412=RevisionMismatch 409=WrongType "
	case nothing != "":
		others = "409=WrongType "
	}
	return components("responses", "400=BadRequest 403=Forbidden "+nothing+others+
		"429=Busy 500=Fault 503=Unavailable"+late)
}

func replySchema(indent int, fields []string) string {
	if strings.HasPrefix(strings.Join(fields, " "), "name size") {
		return component("schemas", "Stack")
	}
	var properties []string
	text := false
	names := make([]string, len(fields))
	for i, f := range fields {
		names[i] = called(f)
		properties = append(properties, member(names[i], replyFields[f].schema))
		text = text || replyFields[f].text
	}
	if text {
		properties = append(properties, member("encoding", component("schemas", "Encoding")))
	}
	return schema(indent, names, properties)
}
