package web

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/store"
)

// describeSteps returns the schemas of a transaction's steps and results: one of each for every
// operation, and Step and StepResult, which allow any of them.
func describeSteps() string {
	var schemas, steps, results []string
	for _, o := range inSteps {
		name := strings.ToUpper(o.Name[:1]) + o.Name[1:]
		schemas = append(schemas,
			member(name+"Step", stepSchema(o)), member(name+"Result", replySchema(6, o.Reply)))
		steps = append(steps, component("schemas", name+"Step"))
		results = append(results, component("schemas", name+"Result"))
	}
	anyOf := func(about string, all []string) string {
		return object(6, member("description", strconv.Quote(about)),
			member("anyOf", block(8, "[", "]", all)))
	}
	schemas = append(schemas,
		member("Step", anyOf("One operation, with the fields of its route.", steps)),
		member("StepResult", anyOf("The reply to the step at the same position.", results)))
	return member("components", object(2, member("schemas", object(4, schemas...))))
}

// stepSchema returns the schema of an operation as a step.
func stepSchema(o *store.Operation) string {
	verbs := strings.Join(slices.Compact([]string{o.Name, verb(o)}), `", "`)
	required := []string{"do"}
	properties := []string{
		fmt.Sprintf(`"do": {"type": "string", "enum": ["%s"], "description": %q}`, verbs, o.Summary+"."),
	}
	for _, f := range stepFields(o.New()) {
		if f.In == operation.Path {
			f.Name = naming(o)
		}
		if _, isValue := f.Value.(*[]byte); isValue || f.In == operation.Path || f.Missing() {
			required = append(required, f.Name)
		}
		properties = append(properties, member(f.Name, stepFieldSchema(f)))
		if f.Name == "values" {
			properties = append(properties,
				`"value": {"type": "string", "description": "One value. Give either this or values."}`)
		}
	}
	return schema(6, required, append(properties, encodingOfValues))
}

// stepFieldSchema returns the schema of a field of a step. The parameters of a route are fields of
// JSON there.
func stepFieldSchema(f operation.Field) string {
	if v, ok := f.Value.(*operation.Not); ok {
		return fmt.Sprintf(`{"type": "boolean", "default": %t, "description": %q}`, !*v, f.About)
	}
	f.In = operation.Body
	return schemaOf(f)
}
