package client

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// uniqueSince is the first cluster version that has unique jobs.
const uniqueSince = 10

// freeSince is the first cluster version in which a cancel can free any kept name.
const freeSince = 11

// explainOlderRelease rewrites the error of a node whose release lacks unique jobs, the field
// "free" or job groups. The error becomes needs_upgrade, which an upgraded node of the same cluster
// would return. The original error is misleading: it advises sending the body as a raw value, which
// would push a job without these options. An error with an unknown outcome is left unchanged.
func explainOlderRelease(k *call, e *Error) {
	if e.Refused || e.Outcome != OutcomeNotApplied {
		return
	}
	version := uniqueSince
	switch {
	case lacksGroups(k, e):
		version = jobGroupsSince
	case !lacksUniqueJobs(k, e):
		return
	case k.usesFree || refusedField(e.Detail) == "free":
		version = freeSince
	}
	e.Code = codeNeedsUpgrade
	e.Title = "Operation not supported by all nodes"
	e.Status = http.StatusServiceUnavailable
	e.Detail = fmt.Sprintf("The request needs cluster version %d, and %s runs an older release.",
		version, e.Endpoint)
	e.Next = "Upgrade all nodes, and then retry."
}

func lacksUniqueJobs(k *call, e *Error) bool {
	switch e.Code {
	case codeNotFound:
		return k.usesUnique
	case "bad_parameter":
		return k.usesUnique && strings.Contains(e.Detail, `parameter "order"`)
	case "unknown_field":
		return k.usesUnique ||
			k.path == "/v1/txn" && refusesStep(k.body, e.Detail, uniqueStepFields)
	}
	return false
}

func lacksGroups(k *call, e *Error) bool {
	_, operation, _ := strings.Cut(strings.TrimPrefix(k.path, "/v1/stacks/"), "/")
	switch {
	case k.path == "/v1/txn":
		return e.Code == "unknown_field" && refusesStep(k.body, e.Detail, groupStepFields)
	case k.byName || !strings.HasPrefix(k.path, "/v1/stacks/"):
		return false
	case operation == "groups":
		return e.Code == codeNotFound
	}
	var body struct{ Group string }
	return e.Code == "unknown_field" && json.Unmarshal(k.body, &body) == nil && body.Group != ""
}

// groupStepFields is like uniqueStepFields, for jobGroupsSince.
var groupStepFields = map[string][]string{
	"group": {"push", "cancel"}, "group_concurrency": {"push"},
}

// uniqueStepFields has the fields of transaction steps that are new in cluster version uniqueSince
// or freeSince. It maps each field to the operations that accept it.
var uniqueStepFields = map[string][]string{
	"unique": {"push", "cancel", "job"}, "keep_ms": {"push"}, "order": {"dead"}, "free": {"cancel"},
}

// refusedField returns the field that the detail of unknown_field names.
func refusedField(detail string) string {
	_, field, _ := strings.Cut(detail, `field "`)
	field, _, _ = strings.Cut(field, `"`)
	return field
}

// refusesStep reports whether an unknown_field error comes from an older node, and not from a
// mistake in the transaction txn. That is so if the error's detail names one of stepFields, and txn
// uses that field only in operations that accept it.
func refusesStep(txn []byte, detail string, stepFields map[string][]string) bool {
	field := refusedField(detail)
	var t Txn
	if stepFields[field] == nil || json.Unmarshal(txn, &t) != nil {
		return false
	}
	found := false
	for _, step := range slices.Concat(t.If, t.Then, t.Else) {
		if _, has := step[field]; !has {
			continue
		}
		if do, _ := step["do"].(string); !slices.Contains(stepFields[field], do) {
			return false
		}
		found = true
	}
	return found
}
