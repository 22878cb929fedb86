package generals

import (
	"fmt"
	"net/http"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/store/native"
)

// These are the routes of the exercise that the story comes from. Each takes and returns one line
// of text. In the exercise, the generals call each other's /heartbeat and /vote. Here Raft sends
// those messages, so the two routes only report the node's state.

// readDecision and propose describe the routes to the gateway.
var (
	readDecision = &operation.Description{Read: true}
	propose      = &operation.Description{Role: operation.Writer}
)

// routes adds the exercise's routes to the API of general i.
func (c *camp) routes(a *web.API, i int, running func() *node.Node) {
	line := func(route string, op *operation.Description, h web.Handler) {
		a.Handle(route, op, h).PlainErrors = true
	}
	answer := func(x *web.Exchange, format string, of ...any) {
		x.Send(http.StatusOK, web.TextType, fmt.Appendf(nil, format+"\n", of...))
	}
	line("POST /attack", propose, func(x *web.Exchange) {
		body, ok := x.ReadBody(gateway.Raw)
		if !ok {
			return
		}
		hour, err := ParseHour(string(body))
		if err != nil {
			x.Failf(api.CodeBadCommand, "invalid hour: it %v; send an hour as the request body, such "+
				"as midnight", err)
			return
		}
		// Keep proposing for as long as the HTTP client stays connected.
		if decided := c.ask(x.Request().Context(), running(), i, hour); decided != "" {
			answer(x, "%s", decided)
			return
		}
		c.learnsNothing(i, "the HTTP client disconnected")
		x.Fail(gateway.NewError(api.CodeNoLeader, ""))
	})
	commit := func(x *web.Exchange) {
		if _, ok := x.ReadParameters(); !ok || !x.Begin() {
			return
		}
		if hour := read(x.Request().Context(), running()); hour != "" {
			answer(x, "%s", hour)
			return
		}
		// Only a linearizable read can prove that no hour has been decided.
		if !x.Do(native.EncodeQuery(nil, native.GetDecision{Name: decision})) {
			return
		}
		if hour := hourOf(x.Call.Result.Reply); hour != "" {
			answer(x, "%s", hour)
			return
		}
		x.Send(http.StatusNotFound, web.TextType, []byte("no hour is decided yet\n"))
	}
	line("POST /commit", readDecision, commit)
	line("GET /commit", readDecision, commit)
	status := func(x *web.Exchange) (s api.Status) {
		s, _ = x.Gateway().LocalStatus()
		return s
	}
	line("GET /heartbeat", readDecision, func(x *web.Exchange) {
		if s := status(x); s.LeaderID > 0 {
			answer(x, "general %d is the leader in term %d", s.LeaderID, s.Term)
			return
		}
		answer(x, "no leader")
	})
	line("GET /vote", readDecision, func(x *web.Exchange) {
		if s := status(x); s.LeaderID == s.NodeID {
			answer(x, "no")
			return
		}
		answer(x, "yes")
	})
}
