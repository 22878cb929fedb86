package web

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/store"
)

// A transaction in JSON: its conditions, and its steps, which are operations with the fields of
// their routes.

// naming is the field of a condition or a step that has the name of a thing, and says its type.
func naming(o *store.Operation) string {
	if o.Type == "decision" {
		return "name"
	}
	return o.Type
}

// namesThing says whether an operation is about one thing.
func namesThing(o *store.Operation) bool { return strings.Contains(o.Route, "{name}") }

// verb is what a step calls an operation: without the type, which its other field says.
func verb(o *store.Operation) string {
	if !namesThing(o) {
		return o.Name
	}
	return strings.TrimSuffix(o.Name, strings.ToUpper(o.Type[:1])+o.Type[1:])
}

// inSteps are the operations that a transaction can do.
var inSteps = slices.DeleteFunc(slices.Clone(store.Operations.All), func(o *store.Operation) bool {
	return o.Type == "transaction"
})

// stepFields are the fields that an operation has in a step. Conditions are the transaction's, and
// nothing waits in the log.
func stepFields(a operation.Argument) []operation.Field {
	return slices.DeleteFunc(a.Fields(), func(f operation.Field) bool {
		_, waits := f.Value.(operation.Wait)
		return waits || f.In == operation.Header
	})
}

// readTxn reads the body of a transaction. An empty body is most likely a file or a variable that
// was missing, and must not be answered with "succeeded". If it returns false, it has already sent
// the error response.
func (x *Exchange) readTxn(fields []jsonField) bool {
	body, ok := x.readBody(jsonBody)
	if ok && len(body) == 0 {
		p := newProblem(codeEmptyBody, "The request has no body, and the transaction is in the body.")
		p.next = "Send the transaction as JSON: " + x.curl("--json @FILE")
		x.fail(p)
		return false
	}
	return ok && x.parseBody(body, fields)
}

// condition reads what a transaction expects of one thing.
func (j *jsonReader) condition(c *store.Condition) *jsonError {
	things, tests := 0, 0
	thing := func(name string, of store.Type) jsonField {
		return jsonField{name, func(j *jsonReader) *jsonError {
			c.Of = of
			things++
			return fieldText(name, &c.Name).read(j)
		}}
	}
	test := func(is store.Test, f jsonField) jsonField {
		return jsonField{f.name, func(j *jsonReader) *jsonError {
			c.Is = is
			tests++
			return f.read(j)
		}}
	}
	missing, revision, value := false, "", [][]byte{{}}
	err := j.objectOf(&value,
		thing("key", store.Key), thing("stack", store.Stack), thing("name", store.Decision),
		test(store.Exists, fieldNot("exists", &missing)),
		test(store.HasRevision, fieldText("revision", &revision)),
		test(store.HasValue, fieldValue("value", &value)),
		test(store.HasSize, fieldNumber("size", &c.Number, 0)))
	ok := true
	if c.Is == store.HasRevision {
		c.Number, ok = parseRevision(strings.Trim(revision, `"`))
	}
	if missing {
		c.Is = store.IsMissing
	}
	c.Value = value[0]
	switch {
	case err != nil:
		return err
	case !ok:
		return &jsonError{codeBadRequest, fmt.Sprintf("The revision is %s; it must be as replies have "+
			"it, as in \"r12\".", quoted(revision))}
	case things != 1 || tests != 1 || !c.Valid():
		return &jsonError{codeBadRequest, "A condition is about a key and its value or revision, a " +
			"stack and its size, a name that was decided and its value, or whether one of them exists."}
	}
	return nil
}

// step reads an operation. Which one it is, and so what it takes, is known only at its end: it is
// read twice.
func (j *jsonReader) step(s *store.Step) *jsonError {
	start, do, has := j.pos, "", map[string]bool{}
	all := []jsonField{fieldText("do", &do)}
	for _, name := range stepNames {
		all = append(all, jsonField{name, func(j *jsonReader) *jsonError {
			has[name] = true
			return j.skip()
		}})
	}
	if err := j.object(all); err != nil {
		return err
	}
	o := stepOf(do, has)
	if o == nil {
		return &jsonError{codeBadRequest, "There is no operation " + quoted(do) + " to do."}
	}
	j.pos = start
	a := o.New()
	var values [][]byte
	fields := []jsonField{fieldText("do", &do)}
	for _, f := range stepFields(a) {
		if f.In == operation.Path {
			f.Name = naming(o)
		}
		fields = append(fields, asJSON(f, &values, nil))
		if f.Name == "values" {
			fields = append(fields, fieldValue("value", &values))
		}
	}
	err := j.objectOf(&values, fields...)
	switch j.values += len(values); {
	case err != nil:
		return err
	case j.values > store.MaxValues:
		return tooManyValues()
	case has["value"] && has["values"]:
		return &jsonError{codeBadRequest, "It has a value and values: give one of the two."}
	case namesThing(o) && operation.Name(a) == "":
		return &jsonError{codeBadRequest, "It names no " + naming(o) + "."}
	case !give(values, a.Fields()):
		return &jsonError{codeBadRequest, "It has no value."}
	case missingNumber(a.Fields()) != "":
		return &jsonError{codeBadRequest, "The field " + missingNumber(a.Fields()) + " is missing."}
	}
	limit(a.Fields())
	*s = store.Step{Do: o.Name, Encoded: o.Encode(nil, a)}
	return nil
}

// stepOf finds the operation of a step that has these fields.
func stepOf(do string, has map[string]bool) (found *store.Operation) {
	for _, o := range inSteps {
		if do == verb(o) || do == o.Name {
			if found = o; has[naming(o)] {
				break
			}
		}
	}
	return found
}

// stepNames are the fields that a step can have beside do.
var stepNames = func() []string {
	names := []string{"key", "stack", "name", "value", "encoding"}
	for _, o := range inSteps {
		for _, f := range stepFields(o.New()) {
			if !slices.Contains(names, f.Name) {
				names = append(names, f.Name)
			}
		}
	}
	return names
}()

// fieldList reads an array of objects. at gets the number of one that has a mistake, from 1.
func fieldList[T any](
	name string, dst *[]T, at *int, read func(*jsonReader, *T) *jsonError,
) jsonField {
	return jsonField{name, func(j *jsonReader) *jsonError {
		j.values = 0
		return j.array("an array of objects", func() *jsonError {
			var one T
			err := read(j, &one)
			*dst = append(*dst, one)
			if err == nil && len(*dst) > store.MaxSteps {
				err = &jsonError{codeBadRequest, fmt.Sprintf("There may be %d.", store.MaxSteps)}
			}
			if err != nil {
				*at = len(*dst)
				err.detail = fmt.Sprintf("Number %d of %s: %s", *at, name, err.detail)
			}
			return err
		})
	}}
}
