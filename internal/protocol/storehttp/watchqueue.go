package storehttp

import (
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
	"github.com/drystone-store/drystone/internal/store/native"
)

var freeEvent = webjson.Literal([]byte("event: free\ndata: {}\n\n"))

// awaitTurn serves a watch with queue=true, which puts the client into the wait queue of a key. The
// watch sends no changes. It ends with the event "free" when the key is missing and this client is
// the next that should try to create it.
func (w *watchStream) awaitTurn(key string) {
	release, e := w.Call.ReserveWait()
	if !w.Check(e) {
		return
	}
	defer release()
	waiter := w.hub.Enqueue(key)
	defer waiter.Close()
	if exists, ok := w.keyExists(key); !ok {
		return
	} else if !exists {
		waiter.FoundMissing()
	}
	ctx, cancel, ok := w.StartStream()
	if !ok {
		return
	}
	defer cancel()
	if w.lost = context.Background(); w.heartbeat == 0 {
		w.heartbeat = web.KeepAliveInterval
	}
	heartbeats := time.Tick(w.heartbeat)
	for ok = w.send(web.KeepAlive); ok; ok = w.sendHeartbeat(ctx) {
		select {
		case <-heartbeats:
		case <-waiter.Turn():
			w.send(freeEvent)
			return
		case <-ctx.Done():
			return
		}
	}
}

// keyExists reports whether the key exists. It uses a listing of keys, which has no values. A plain
// read would return the value, and a large one would stay in memory for as long as the client
// waits.
func (w *watchStream) keyExists(key string) (exists, ok bool) {
	query := native.ListKeys{Prefix: key, Limit: 1}
	w.Call.Operation = &native.Operations.Of(query).Description
	defer func() { w.Call.Operation = watchOperation }()
	if !w.Do(native.EncodeQuery(nil, query)) {
		return false, false
	}
	reply, e := storeapi.Reply(&w.Call)
	return len(reply.Keys) > 0 && reply.Keys[0].Key == key, w.Check(e)
}
