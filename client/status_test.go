package client

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

// jsonKinds returns the kinds of a struct's fields by their names in JSON. A struct counts as a
// map, because both are objects.
func jsonKinds(t reflect.Type) map[string]reflect.Kind {
	kinds := map[string]reflect.Kind{}
	for _, field := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" || name == "-" {
			continue
		}
		kinds[name] = field.Type.Kind()
		if kinds[name] == reflect.Struct {
			kinds[name] = reflect.Map
		}
	}
	return kinds
}

// The public types repeat a part of the node's own, which have internal types and fields. A field
// that the node renames would silently stay zero.
func TestStatusMatchesTheNode(t *testing.T) {
	for public, internal := range map[reflect.Type]reflect.Type{
		reflect.TypeFor[Status](): reflect.TypeFor[api.Status](),
		reflect.TypeFor[Member](): reflect.TypeFor[api.MemberStatus](),
	} {
		sent := jsonKinds(internal)
		for name, kind := range jsonKinds(public) {
			if sent[name] != kind {
				t.Errorf("the field %s is a %v in %v, but a %v in %v", name, kind, public, sent[name],
					internal)
			}
		}
	}
	healths := []api.Health{
		HealthOK, HealthBootstrapping, HealthNoLeader, HealthDegraded, HealthDiskFull, HealthMemoryFull,
		HealthDiskStalled, HealthQuarantined, HealthNeedsUpgrade,
	}
	if !slices.Equal(healths, api.Healths) {
		t.Errorf("the client has the constants %q, and the node %q", healths, api.Healths)
	}
}
