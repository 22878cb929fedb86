package generals

import (
	"fmt"
	"net/http"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/web"
)

// The calls of the exercise that the story comes from: text in, and a line of text out. What its
// programs tell each other by /heartbeat and /vote the nodes say by messages of their own, so here
// these two only show what there is.

var textType = []string{"text/plain; charset=utf-8"}

// routes adds the calls to a general's front.
func (c *camp) routes(front *web.API, i int) {
	line := func(method, path string, h func(*web.Exchange)) {
		front.HandleLine(method, path, func(*web.Exchange) {}, h)
	}
	answer := func(x *web.Exchange, format string, of ...any) {
		x.Send(http.StatusOK, textType, fmt.Appendf(nil, format+"\n", of...))
	}
	line(http.MethodPost, "/attack", func(x *web.Exchange) {
		body, ok := x.Body()
		if !ok {
			return
		}
		hour, err := ParseHour(string(body))
		if err != nil {
			x.Fail(api.CodeBadCommand, fmt.Sprintf("the hour %v: send an hour as the request body, such "+
				"as midnight", err))
			return
		}
		// He asks for as long as his caller waits.
		if decided := c.ask(x.Request().Context(), x.Service(), i, hour); decided != "" {
			answer(x, "%s", decided)
			return
		}
		c.learnsNothing(i, "the HTTP client disconnected")
		x.Fail(api.CodeNoLeader, "")
	})
	commit := func(x *web.Exchange) {
		_, o, ok := x.ReadParameters()
		if !ok || !x.Begin() {
			return
		}
		if hour := read(x.Request().Context(), x.Service()); hour != "" {
			answer(x, "%s", hour)
			return
		}
		// Only a majority can say that there is none.
		result, ok := x.Query(store.EncodeQuery(nil, store.GetDecision{Name: decision}), o)
		if !ok {
			return
		}
		if hour := hourOf(result.Reply); hour != "" {
			answer(x, "%s", hour)
			return
		}
		x.Send(http.StatusNotFound, textType, []byte("no hour is decided yet\n"))
	}
	line(http.MethodPost, "/commit", commit)
	line(http.MethodGet, "/commit", commit)
	status := func(x *web.Exchange) (s api.Status) {
		s, _ = x.Service().Status(x.Request().Context(), 0) // it waits for nothing
		return s
	}
	line(http.MethodGet, "/heartbeat", func(x *web.Exchange) {
		if s := status(x); s.LeaderID > 0 {
			answer(x, "general %d is the leader in term %d", s.LeaderID, s.Term)
			return
		}
		answer(x, "no leader")
	})
	line(http.MethodGet, "/vote", func(x *web.Exchange) {
		if s := status(x); s.LeaderID == s.NodeID {
			answer(x, "no")
			return
		}
		answer(x, "yes")
	})
}
