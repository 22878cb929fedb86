package web

import (
	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/storehttp"
)

// Store adds the built-in store to a front: the routes of its operations, and the six calls of the
// service that came before it.
func Store(a *API) {
	for _, o := range store.Operations.All {
		a.addOperation(o)
		_, path := o.Path()
		a.routes.setConditional(path)
	}
	a.addWatch()
	a.addSeed()
	a.Describe(storehttp.OpenAPI)
	a.AddErrors(aboutStoreErrors, storeExplanations...)
	a.Tell(toldByStore)
	a.Say(store.Words)
}

// toldByStore puts the store's reply to a write into words, for whoever asks later.
func toldByStore(res api.Result) (body renderer, refused *problem, ok bool) {
	reply, err := store.DecodeReply(res.Reply)
	if err != nil || reply.Kind == 0 {
		return nil, nil, false
	}
	o := store.Operations.Write([]byte{byte(reply.Kind)})
	if reply.Code != store.OK {
		p := storeProblem(reply.Code, subject{of: o.Type}, applied)
		if reply.Txn != nil {
			p.step = int(reply.Txn.Failed)
		}
		return nil, &p, true
	}
	fields := o.Later
	if fields == nil {
		fields = o.Reply
	}
	return func(dst []byte, out *pieces) []byte {
		return appendReply(dst, fields, answered{reply: &reply, index: res.Index, out: out})
	}, nil, true
}
