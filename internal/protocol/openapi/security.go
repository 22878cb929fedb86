package openapi

import (
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/operation"
)

// Secure returns the document with two additions to each operation that requires a role: that role,
// and the response 401, unless the operation has a response for 4XX. roleOf returns the role that a
// route requires, or 0 if the node has no such route. It receives the method in upper case. If
// optional is true, the node also serves callers without a token.
func Secure(
	document []byte, optional bool, roleOf func(method, path string) operation.Role,
) []byte {
	root := readValue(document).(Object[any])
	paths, _ := root.Get("paths")
	for _, path := range paths.(Object[any]) {
		item := path.Value.(Object[any])
		for i, method := range item {
			entry, ok := method.Value.(Object[any])
			if role := roleOf(strings.ToUpper(method.Name), path.Name); ok && role > operation.Anyone {
				item[i].Value = requireRole(entry, role, optional)
			}
		}
	}
	return Merge(encode(root))
}

func requireRole(entry Object[any], role operation.Role, optional bool) Object[any] {
	security := []map[string][]string{{"token": {role.String()}}}
	if optional {
		security = append(security, map[string][]string{})
	}
	entry.Set("security", security)
	value, _ := entry.Get("responses")
	responses := value.(Object[any])
	if _, covered := responses.Get("4XX"); !covered {
		responses.Set("401", ResponseRef("Unauthenticated"))
		slices.SortFunc(responses, func(a, b Member[any]) int { return strings.Compare(a.Name, b.Name) })
		entry.Set("responses", responses)
	}
	return entry
}
