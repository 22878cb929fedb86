package gateway_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// Every operation of the store needs the role that follows from its declaration.
func TestRoles(t *testing.T) {
	p := startCluster(t, 1)[0]
	for _, o := range native.Operations.All {
		for role := range operation.Admin + 1 {
			c := p.NewCall(gateway.Caller{Principal: gateway.Principal{Role: role}})
			c.Operation, c.Encoded = &o.Description, o.Encode(nil, o.New())
			allowed := role >= operation.Writer || role == operation.Reader && o.Read
			for step, e := range []*gateway.Error{c.Precheck(t.Context()), c.Do(t.Context())} {
				if forbidden := e != nil && (e.Status == 401 || e.Status == 403); forbidden == allowed {
					t.Errorf("%s with the role %s, step %d: %+v", o.Name, role, step, e)
				}
			}
			if !allowed && c.Submitted() {
				t.Errorf("%s with the role %s was submitted", o.Name, role)
			}
		}
	}
}

// A prefix applies to every name that a call touches, including both branches of a transaction.
func TestPrefix(t *testing.T) {
	p := startCluster(t, 1)[0]
	get := func(key string) []native.Step {
		return []native.Step{{Do: "getKey", Encoded: native.EncodeQuery(nil, native.GetKey{Key: key})}}
	}
	exists := func(key string) []native.Condition {
		return []native.Condition{{Of: keyspace.Key, Name: key, Is: native.Exists}}
	}
	for _, c := range []struct {
		argument any
		allowed  bool
	}{
		{native.CreateStack{Stack: "app/s"}, true},
		{native.CreateStack{Stack: "other/s"}, false},
		{native.GetKey{Key: "app"}, false},
		{native.ListKeys{Prefix: "app/x", Limit: 1}, true},
		{native.ListKeys{Limit: 1}, true},
		{native.ListStacks{Prefix: "a", Limit: 1}, true},
		{native.ListStacks{Prefix: "b", Limit: 1}, false},
		{native.Txn{If: exists("app/a"), Then: get("app/b"), Else: get("app/c")}, true},
		{native.Txn{If: exists("other"), Then: get("app/b"), Else: get("app/c")}, false},
		{native.Txn{If: exists("app/a"), Then: get("other"), Else: get("app/c")}, false},
		{native.Txn{If: exists("app/a"), Then: get("app/b"), Else: get("other")}, false},
	} {
		e := p.callAs(gateway.Principal{Role: operation.Writer, Prefix: "app/"},
			c.argument).Do(t.Context())
		if c.allowed && e != nil || !c.allowed && (e == nil || e.Code != "forbidden") {
			t.Errorf("%+v: %+v", c.argument, e)
		}
	}
}
