package storehttp

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/openapi"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/importer"
	"github.com/drystone-store/drystone/internal/store/rules"
)

// This file serves imports, which a client sends as batches of parts (see package importer).
//
// In the reply to a batch, the field position is the number of parts of the input that the cluster
// has applied. The parameter since is the op (write number) in an earlier reply. If an import of
// the same input has finished after that op, nothing is applied, and the reply has "finished":true.
//
// A check is a request to /v1/import/check, which reports what a batch would do. The following
// reply fields refer to parts by their number in the batch, starting at 1:
//
//   - conflict: the first part that conflicts with an existing name, or 0.
//   - changed: after a check: the first 10 parts that would replace an object or merge into one.
//   - differing: after a check: all parts for which a merge would keep a different existing value.
//   - added_bytes, freed_bytes: after a check with action=finish: the estimated change in size.
//   - now_ms: the node's wall clock.
//
// The field report lists the consumer groups that have already read past some of the imported
// entries, the stacks whose pause or limit the import changes, and the unique jobs that a merge
// leaves out, or adds beside a twin. Their names are in base64. The report of /v1/import/check
// covers only the batch that was checked. The report of /v1/import covers all batches so far.

// These are the names that the HTTP API uses for the modes, actions and outcomes of package
// importer, indexed by their values.
var (
	importModes    = []string{"refuse", "replace", "skip-existing", "merge"}
	importActions  = []string{"advance", "finish", "restart"}
	importOutcomes = []string{"created", "replaced", "merged", "skipped", "conflicts"}
)

var importParameters = []openapi.Parameter{
	{Name: "id", In: "query", Schema: stringSchema, Description: "A digest of the whole input."},
	{Name: "prefix", In: "query", Schema: stringSchema,
		Description: "The common prefix of all its names. With id, it identifies the progress."},
	{Name: "mode", In: "query", Schema: openapi.Schema{Enum: importModes},
		Description: "What to do with a name that exists."},
	{Name: "action", In: "query", Schema: openapi.Schema{Enum: importActions},
		Description: "Apply the parts, or remove the progress to finish or to start over. With " +
			"finish, a check estimates the size of the parts. A merge of an input that was imported " +
			"before adds jobs to an existing stack only after restart."},
	{Name: "from", In: "query", Schema: openapi.SchemaRef("Count"),
		Description: "How many parts precede this batch."},
	{Name: "since", In: "query", Schema: openapi.SchemaRef("Count"),
		Description: "The op of an earlier reply. The batch has no effect if an import of the same " +
			"input has finished after it."},
	{Name: "skip_duplicates", In: "query", Schema: booleanSchema,
		Description: "Let a merge leave out a unique job that its stack has or has finished. " +
			"Otherwise such a job fails the first batch, and a later batch adds it. It needs cluster " +
			"version 17."},
}

func addImport(a *web.API) {
	for _, o := range importer.Operations.All {
		a.Handle(o.Route, &o.Description, func(x *web.Exchange) { serveImport(x, o) })
	}
}

func serveImport(x *web.Exchange, o *execution.Operation) {
	x.Publish("")
	batch, ok := readImportBatch(x, o)
	if !ok || !x.Do(o.Encode(make([]byte, 0, 64+len(batch.Parts)), &batch)) {
		return
	}
	reply, e := storeapi.Reply(&x.Call)
	if !x.Check(e) {
		return
	}
	var r importer.Result
	_ = codec.Decode(reply.Values[0], &r) // cannot fail: this node encoded it
	body := fmt.Appendf(nil, `{"position":%d,"finished":%t,"op":%d,"mode":%q,"conflict":%d,`,
		r.Position, r.Finished, r.Op, importModes[r.Mode], r.Conflict)
	for i, outcome := range importOutcomes {
		body = fmt.Appendf(body, "%q:%d,", outcome, r.Counts[i])
	}
	changed, _ := json.Marshal(slices.DeleteFunc(r.Changed[:], func(n uint64) bool { return n == 0 }))
	body = fmt.Appendf(body, `"changed":%s,`, changed)
	if r.History.NoneBefore {
		body = append(body, `"no_earlier_jobs":true,`...)
	}
	if len(reply.Values) > 1 && len(reply.Values[1]) > 0 {
		body = appendForecast(body, reply.Values[1])
	}
	if len(reply.Values) > 2 {
		var report importer.Report
		_ = codec.Decode(reply.Values[2], &report)
		encoded, _ := json.Marshal(report)
		body = fmt.Appendf(body, `"report":%s,`, encoded)
	}
	body = fmt.Appendf(body, `"max_value_bytes":%d,"token_prefix":%q}`+"\n", r.MaxValueBytes,
		base64.StdEncoding.EncodeToString([]byte(x.Call.Principal().Prefix)))
	x.Send(http.StatusOK, web.JSONType, body)
}

// appendForecast decodes an importer.Forecast, and appends its fields to the JSON in body.
func appendForecast(body, encoded []byte) []byte {
	var f importer.Forecast
	_ = codec.Decode(encoded, &f) // cannot fail: this node encoded it
	numbers := []int{}
	for i, differs := range f.Differs {
		if differs != 0 {
			numbers = append(numbers, i+1)
		}
	}
	differing, _ := json.Marshal(numbers)
	return fmt.Appendf(body,
		`"differing":%s,"added_bytes":%d,"freed_bytes":%d,"cluster_version":%d,"now_ms":%d,`,
		differing, f.AddedBytes, f.FreedBytes, f.Version, time.Now().UnixMilli())
}

func readImportBatch(x *web.Exchange, o *execution.Operation) (b importer.Batch, ok bool) {
	read := x.Parameters
	if o.Read {
		read = x.ReadParameters
	} else if !x.BeginWrite() {
		return b, false
	}
	p, _ := read("id", "prefix", "mode", "action", "from", "since", "skip_duplicates")
	b.Mode = importer.Mode(readChoice(&p, "mode", importModes))
	b.Action = importer.Action(readChoice(&p, "action", importActions))
	b.From, b.Since = p.Number("from", 0, 0, 1<<53), p.Number("since", 0, 0, math.MaxUint64)
	b.SkipsDuplicates = p.Bool("skip_duplicates", false)
	// All names in the input begin with this prefix, and the caller's token must allow it. The prefix
	// is hashed into the import's ID, so only a token that may write all those names can read or
	// change the import's progress.
	prefix, e := x.Call.AuthorizePrefix(p.Text("prefix"))
	if !p.OK() || !x.Check(e) {
		return b, false
	}
	id := sha256.Sum256(append(codec.AppendString(nil, prefix), p.Text("id")...))
	b.ID = string(id[:])
	if b.Parts, ok = x.ReadBody(gateway.Binary); !ok {
		return b, false
	}
	if _, code := b.Validate(math.MaxUint64, rules.Of(api.ClusterVersion)); code != execution.OK {
		return b, x.Fail(gateway.Errorf(gateway.CodeBadRequest, "The body is not a binary batch of at "+
			"most %d elements.", importer.MaxElements).
			Advise("To import JSON lines, use `drystone import` or the Go client."))
	}
	return b, true
}

// readChoice returns the index in choices of the named parameter's value. The first choice is the
// default.
func readChoice(p *web.Parameters, name string, choices []string) int {
	i := slices.Index(choices, cmp.Or(words.Keyword(p.Text(name)), choices[0]))
	if i < 0 {
		p.Failf("The parameter %s is %s; it must be one of %s.", name, words.Quote(p.Text(name)),
			strings.Join(choices, ", "))
	}
	return i
}

// describeImport adds the routes of imports to the OpenAPI document.
func describeImport(d *openapi.Document) {
	result := closedObject()
	for _, name := range append([]string{"position", "op", "conflict", "max_value_bytes",
		"added_bytes", "freed_bytes", "cluster_version", "now_ms"}, importOutcomes...) {
		result.Properties.Set(name, openapi.SchemaRef("Count"))
	}
	numbers := openapi.Schema{Type: "array", Items: new(openapi.SchemaRef("Count"))}
	result.Properties.Set("changed", numbers)
	result.Properties.Set("differing", numbers)
	result.Properties.Set("report", openapi.Schema{Type: "object", Description: "The consumer " +
		"groups that get entries below their position, the stacks whose pause or limit changes, " +
		"and the unique jobs whose names a merge finds taken."})
	result.Properties.Set("finished", booleanSchema)
	result.Properties.Set("no_earlier_jobs", openapi.Schema{Type: "boolean",
		Description: "No finished import of this input has added jobs."})
	result.Properties.Set("mode", openapi.Schema{Enum: importModes})
	result.Properties.Set("token_prefix", openapi.Schema{Type: "string", Description: "In base64."})
	for _, o := range importer.Operations.All {
		s := openapi.Signature{
			Query: importParameters, Result: result, Headers: responseHeaders(o),
			Problems: map[string]openapi.Response{
				"408": openapi.ResponseRef("BodyTimeout"), "413": openapi.ResponseRef("TooLarge"),
				"415": openapi.ResponseRef("MediaType"),
			},
		}
		if delete(s.Headers, "Drystone-Op"); !o.Read {
			s.Problems["409"] = openapi.ResponseRef("Conflict")
		}
		d.AddOperation(&o.Description, s)
		// Set the request body by hand. AddOperation lists a read with a Signature.Body as a GET too, and
		// /v1/import/check is a read that must be sent as a POST.
		_, path := o.Path()
		item, _ := d.Paths.Get(path)
		item.Post.Tags = []string{"stacks", "keys"}
		item.Post.RequestBody = &openapi.RequestBody{
			Description: "The parts, as described in internal/store/importer/doc.go.",
			Content:     openapi.Content{openapi.OctetStream: {Schema: openapi.Schema{}}},
		}
	}
}
