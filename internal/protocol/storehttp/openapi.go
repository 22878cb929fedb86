package storehttp

import (
	_ "embed"
	"slices"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/protocol/openapi"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// These are the handwritten parts of the OpenAPI document. They describe the plain-text routes,
// watches, and the components that the store's generated operations refer to.
var (
	//go:embed store.json
	stacksDocument []byte
	//go:embed keys.json
	keysDocument []byte
	//go:embed txn.json
	txnDocument []byte
	//go:embed watch.json
	watchDocument []byte
	//go:embed export.json
	exportDocument []byte
	//go:embed queuehistory.json
	historyDocument []byte
	//go:embed queueoverview.json
	overviewDocument []byte
)

// OpenAPI returns the store's part of /openapi.json, for web.API.Describe.
func OpenAPI() []byte {
	generated := openapi.Document{Components: openapi.Components{Schemas: stepSchemas()}}
	for _, o := range Operations {
		generated.AddOperation(&o.Description, signature(o))
	}
	describeImport(&generated)
	return openapi.Merge(stacksDocument, keysDocument, txnDocument, watchDocument, exportDocument,
		historyDocument, overviewDocument, generated.JSON())
}

// signature derives an operation's parameters, body and responses from its declaration.
func signature(o *execution.Operation) openapi.Signature {
	fields := routeFields(o, o.New(), new(uint64))
	s := openapi.Signature{
		Result: replySchema(o.Reply), Headers: responseHeaders(o),
		Problems: map[string]openapi.Response{},
	}
	if takesName(o) {
		s.Path = openapi.ParameterRefs("StackName")
	}
	for _, f := range fields {
		if f.In == operation.Query {
			s.Query = append(s.Query, openapi.Parameter{
				Name: f.Name, In: "query", Description: f.About, Schema: fieldSchema(f),
				Required: isLookedUp(o, f),
			})
		}
	}
	switch {
	case o.AlwaysRaw:
		s.Conditions = openapi.ParameterRefs("IfMatch", "IfChanged")
	case slices.ContainsFunc(fields, func(f operation.Field) bool { return f.In == operation.Header }):
		s.Conditions = openapi.ParameterRefs("IfMatch", "IfNoneMatch")
	case createsStack(o):
		s.Conditions = openapi.ParameterRefs("IfNoneMatch")
	}
	if s.Conditions != nil {
		s.Problems["412"] = openapi.ResponseRef("RevisionMismatch")
	}
	if takesName(o) && !o.AutoCreates {
		s.Problems["404"] = openapi.ResponseRef(notFoundResponses[o.Type])
	}
	if o.Name == "job" {
		s.Problems["404"] = openapi.ResponseRef("NoSuchJob")
	}
	if reserveOf(o.New()) != nil || isTransaction(o) {
		s.Labels = openapi.ParameterRefs("Worker", "DefaultLimit")
	}
	switch {
	case !o.Read:
		s.Body = requestBody(fields)
		s.Problems["409"] = openapi.ResponseRef("Conflict")
	case takesName(o) && !execution.IsRedis(o):
		s.Problems["409"] = openapi.ResponseRef("WrongType")
	}
	if isTransaction(o) {
		s.Problems["404"] = openapi.ResponseRef("MissingInStep")
		s.Problems["413"] = openapi.ResponseRef("TransactionTooLarge")
	}
	return s
}

// isLookedUp reports whether f is the unique name by which a read looks up a job. That parameter is
// required.
func isLookedUp(o *execution.Operation, f operation.Field) bool {
	return o.Read && f.Name == "unique"
}

// notFoundResponses names the 404 response for each type of object.
var notFoundResponses = map[string]string{
	"stack": "NoSuchStack", "key": "NoSuchKey", "decision": "Undecided",
}

// responseHeaders returns the headers of an operation's successful responses.
func responseHeaders(o *execution.Operation) map[string]openapi.Header {
	headers := map[string]openapi.Header{}
	set := func(header, component string) { headers[header] = openapi.HeaderRef(component) }
	set("Drystone-Index", "IndexHeader")
	if o.Read {
		set("Drystone-Term", "Term")
		set("Drystone-Stale-Ms", "StaleMs")
	} else {
		set("Drystone-Request-Id", "RequestIdHeader")
		set("Idempotency-Replayed", "Replayed")
	}
	if o.Waits {
		set("Drystone-Request-Id", "RequestIdIfSent")
	}
	if o.Read || isTransaction(o) {
		set("Drystone-Op", "Op")
	}
	if readsKey(o) {
		set(expiresInHeader, "ExpiresInMs")
	}
	if o.RawIfAsked {
		set("Vary", "Vary")
	}
	// An operation on one key returns its revision as the ETag, unless it deletes the key.
	if o.Type == "key" && takesName(o) && !o.Frees && !execution.IsRedis(o) {
		set("ETag", "RevisionHeader")
	}
	return headers
}
