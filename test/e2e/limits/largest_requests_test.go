package limits

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// The requests of TestLargest are made from the declarations of the operations, so a new operation
// is tested too, and a new kind of field fails the test until it has a largest value here.

const (
	maxValueBytes = 1 << 20
	maxBodyBytes  = 6*maxValueBytes + 64<<10
	maxWaitMs     = 24 * 60 * 60 * 1000
)

// largeValue is the largest value as a JSON string, in which each of its bytes takes six.
var largeValue = `"` + strings.Repeat(`\u0001`, maxValueBytes) + `"`

func largeName(of string) string { return of + strings.Repeat("x", keyspace.MaxNameBytes-len(of)) }

type rawRequest struct{ method, path, body, key string }

func (r rawRequest) padded(bytes int) rawRequest {
	r.body += strings.Repeat(" ", bytes-len(r.body))
	return r
}

func (r rawRequest) withoutWait() rawRequest {
	r.body = strings.Replace(r.body, fmt.Sprint(`"wait_ms":`, maxWaitMs), `"wait_ms":0`, 1)
	return r
}

func repeated(item string, times int) string { return item + strings.Repeat(","+item, times-1) }

// largestOf returns the request that has every field at its limit, or the field past one beyond it.
func largestOf(t *testing.T, o *execution.Operation, past string) rawRequest {
	method, path := o.Path()
	var query, body []string
	for _, f := range o.New().Fields() {
		value, _ := largestField(t, o, f, f.Name == past)
		switch {
		case value == "":
		case f.In == operation.Path:
			path = strings.Replace(path, "{name}", value, 1)
		case f.In == operation.Query:
			query = append(query, f.Name+"="+value)
		default:
			body = append(body, fmt.Sprintf("%q:%s", f.Name, value))
		}
	}
	r := rawRequest{method: method, path: path + "?" + strings.Join(query, "&")}
	if !o.Read {
		r.body = "{" + strings.Join(body, ",") + "}"
	}
	return r
}

// largestField returns the most expensive value of a field, and the limit that one more would pass.
// An empty value leaves the field out, and a limit of 0 means that nothing is refused.
func largestField(
	t *testing.T, o *execution.Operation, f operation.Field, past bool,
) (string, int) {
	more := 0
	if past {
		more = 1
	}
	switch f.Value.(type) {
	case *string:
		limit := max(int(f.Most), keyspace.MaxNameBytes)
		if f.In == operation.Body { // an error, which is cut
			return largeValue, 0
		} else if f.In == operation.Query && !past {
			return "", limit // without a prefix, a list is longest
		}
		return o.Type + strings.Repeat("x", limit+more-len(o.Type)), limit
	case *[]byte:
		return `"` + "x"[:more] + largeValue[1:], maxValueBytes
	case *[][]byte:
		value := `"` + strings.Repeat("x", maxBodyBytes/native.MaxValues-4) + `"`
		return "[" + repeated(value, native.MaxValues+more) + "]", native.MaxValues
	case *[]string:
		return "[" + repeated(`"`+largeName(o.Type)+`"`, int(f.Most)+more) + "]", int(f.Most)
	case *native.UniqueName:
		if f.In == operation.Query && (o.Read || past) { // in a write, it allows only one item
			return strings.Repeat("x", keyspace.MaxUniqueBytes+more), keyspace.MaxUniqueBytes
		}
	case *native.UniqueNames: // it allows fewer values, and has TestUniquesFromManyClients
		if past {
			return "[" + repeated(`"x"`, native.MaxUniques+1) + "]", native.MaxUniques
		}
	case *native.GroupName: // TestLargest has a push of its own with a group
		if f.In == operation.Query && past {
			return strings.Repeat("x", keyspace.MaxUniqueBytes+1), keyspace.MaxUniqueBytes
		}
	case *operation.Delay, *native.Keep:
		if past && f.In == operation.Body { // otherwise the other requests would find no items
			return fmt.Sprint(f.Most + 1), int(f.Most)
		}
	case *uint64:
		if f.Name == "group_concurrency" && !past { // it needs a group
			break
		}
		if (f.In == operation.Query || f.Strict) && f.Most > 0 {
			return fmt.Sprint(int(f.Most) + more), int(f.Most)
		}
		if f.Name == "job" { // it selects one item in place of many
			break
		}
		if f.In == operation.Body { // more than the most counts as the most; a short lease returns
			return fmt.Sprint(max(f.Most, f.Least)), 0
		}
	case operation.Wait:
		return fmt.Sprint(maxWaitMs + more), maxWaitMs
	case *[]native.Condition:
		condition := fmt.Sprintf(`{"key":%q,"exists":true}`, largeName("key"))
		return "[" + repeated(condition, native.MaxSteps+more) + "]", native.MaxSteps
	case *[]native.Step:
		const large = execution.MaxReplyBytes / maxValueBytes
		return "[" + repeated(fmt.Sprintf(`{"do":"get","key":%q}`, largeName("key")), large) + "," +
			repeated(`{"do":"size","stack":"ordinary"}`, native.MaxSteps-large+more) + "]", native.MaxSteps
	case *bool, *native.NewestFirst: // no cost
	case *int64, *operation.Duration, *operation.Time, *operation.Not, operation.Choice: // no cost
	default:
		if f.In != operation.Header {
			t.Fatalf("%s: the field %s is of a kind that has no largest value", o.Name, f.Name)
		}
	}
	return "", 0
}

// pastLimit is a request that is one step past a limit, which its refusal must name.
type pastLimit struct {
	rawRequest
	limit string
}

func pastLimits(t *testing.T, o *execution.Operation) (all []pastLimit) {
	for _, f := range o.New().Fields() {
		if _, limit := largestField(t, o, f, true); limit > 0 {
			all = append(all, pastLimit{largestOf(t, o, f.Name), fmt.Sprint(limit)})
		}
	}
	r := largestOf(t, o, "")
	if !o.Read {
		all = append(all, pastLimit{r.padded(maxBodyBytes + 1), fmt.Sprint(maxBodyBytes)})
	}
	if o.Type == "transaction" {
		r.body = strings.Replace(r.body, `{"do":"size","stack":"ordinary"}`,
			fmt.Sprintf(`{"do":"get","key":%q}`, largeName("key")), 1)
		all = append(all, pastLimit{r, "16 MiB"})
	}
	return all
}
