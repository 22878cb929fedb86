package gateway_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store/native"
)

// A caller without a token makes two writes in one slot, so the reply to the first is forgotten. An
// admin's fence must not report that write as fenced, and must stop the admin's own copy of it.
func TestAdminFenceOfForgottenWrite(t *testing.T) {
	const slot = "slot:ABCDEFGHIJKLMNOPQRSTUVWXYZ:"
	p := startCluster(t, 1)[0]
	push := func(principal gateway.Principal, key string) *gateway.Call {
		c := p.callAs(principal, native.Push{Stack: "orders", Values: [][]byte{[]byte("order")}})
		c.SetIdempotencyKey(key)
		return c
	}
	pushed := p.run(push(gateway.Trusted, slot+"1"), push(gateway.Trusted, slot+"2"))
	expect(t, "the pushes", pushed, "/1", "/2")

	admin := gateway.Principal{Name: "boss", Role: operation.Admin}
	for _, op := range []*operation.Description{
		gateway.LookUpRequest, gateway.FenceRequest, gateway.LookUpRequest, gateway.FenceRequest,
	} {
		c := p.NewCall(gateway.Caller{Principal: admin})
		c.SetTimeout(gateway.MaxTimeout) // the machine may be busy
		c.Operation = op
		c.Options.Kind = op.QueryKind
		status, e := c.DoOnRequest(t.Context(), api.RequestID{Key: slot + "1"})
		c.Finish()
		if e != nil || status.State != api.FateForgotten {
			t.Errorf("%s returns the status %v and the error %+v", op.Name, status.State, e)
		}
	}
	expect(t, "the admin's own copy", p.run(push(admin, slot+"1")), "fenced")
}

func TestAdminFenceOfOwnForgottenWrite(t *testing.T) {
	const slot = "slot:ABCDEFGHIJKLMNOPQRSTUVWXYZ:"
	p := startCluster(t, 1)[0]
	admin := gateway.Principal{Name: "boss", Role: operation.Admin}
	push := func(key string) *gateway.Call {
		c := p.callAs(admin, native.Push{Stack: "orders", Values: [][]byte{[]byte("order")}})
		c.SetIdempotencyKey(key)
		return c
	}
	expect(t, "the pushes", p.run(push(slot+"1"), push(slot+"2")), "/1", "/2")
	for _, op := range []*operation.Description{
		gateway.LookUpRequest, gateway.FenceRequest, gateway.LookUpRequest,
	} {
		c := p.NewCall(gateway.Caller{Principal: admin})
		c.SetTimeout(gateway.MaxTimeout) // the machine may be busy
		c.Operation = op
		c.Options.Kind = op.QueryKind
		status, e := c.DoOnRequest(t.Context(), api.RequestID{Key: slot + "1"})
		c.Finish()
		if e != nil || status.State != api.FateForgotten {
			t.Errorf("%s returns the status %v and the error %+v", op.Name, status.State, e)
		}
	}
}
