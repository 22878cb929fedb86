package dispatch

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// requests runs each command as a request of its own.
type requests struct {
	t   *testing.T
	x   Execution
	ctx statemachine.Context
}

func newRequests(t *testing.T) *requests {
	t.Parallel()
	r := &requests{t: t}
	r.ctx.Version, r.ctx.Settings, r.ctx.Now = api.ClusterVersion, api.DefaultSettings(), 5000
	r.x.Replace(keyspace.New(), false)
	return r
}

// plainCommand executes and formats the steps of a command with the limits of a request.
type plainCommand struct {
	redis.Caller  // nil; the tested commands need only the methods below
	redis.Replies // likewise
	*requests
	steps [][]byte
	reply Reply
}

func (*plainCommand) Access() redis.Access { return redis.Access{Role: operation.Admin} }

func (*plainCommand) CheckValue(int) error { return nil }

func (*plainCommand) CheckHashValue(int) error { return nil }

func (*plainCommand) ChargeElements() {}

func (*plainCommand) LogTime() uint64 { return 0 }

func (*plainCommand) Calendar() uint64 { return 0 }

func (c *plainCommand) UnixMs() int64 { return int64(c.ctx.Now) }

func (c *plainCommand) Left() int { return len(c.steps) }

func (c *plainCommand) AddStep(o *execution.Operation, argument any) error {
	c.steps = append(c.steps, o.Encode(nil, o.Argument(argument)))
	return nil
}

func (c *plainCommand) Next() (*Reply, int) {
	execStep(&c.x, &c.ctx, c.steps[0], false, &c.reply)
	c.steps = c.steps[1:]
	return &c.reply, len(c.reply.Values)
}

func (c *plainCommand) Each(w redis.ReplyWriter, write func(redis.ReplyWriter, []byte)) {
	for _, element := range c.reply.Values {
		write(w, element)
	}
}

// expect runs pairs of a command and words that its reply must contain.
func (r *requests) expect(pairs ...string) {
	r.t.Helper()
	for ; len(pairs) > 0; pairs = pairs[2:] {
		var w resp.Writer
		r.ctx.Op++
		r.x.Begin(&r.ctx)
		redis.SetLimits(&r.x, &r.ctx, Operations.Of(Exec{}))
		a, c := bytes.Fields([]byte(pairs[0])), &plainCommand{requests: r}
		p := redis.Plan{Caller: c}
		if redis.NewTable(Commands).Named(a[0]).Plan(&p, a); p.Err != nil {
			w.Error(p.Err.Error())
		} else {
			p.Format(&redis.Formatter{ReplyWriter: &w, Replies: c})
		}
		got := " " + strings.ReplaceAll(string(w.Bytes()), "\r\n", " ")
		if !strings.Contains(got, " "+pairs[1]+" ") {
			r.t.Errorf("%.60s: got %.200q, want %q", pairs[0], got, pairs[1])
		}
	}
}

// On arm64, a fused multiply-add would leave 5.55e-17, and 2^63 would convert to another integer.
func TestScoresAreTheSameOnEveryProcessor(t *testing.T) {
	newRequests(t).expect("ZADD a -1 m", ":1", "ZADD b 0.1 m", ":1",
		"ZUNIONSTORE c 2 a b WEIGHTS 1 10", ":1", "ZSCORE c m", "$1 0",
		"ZINTERSTORE c 2 a b WEIGHTS 1 10", ":1", "ZSCORE c m", "$1 0",
		"ZINCRBY a 9223372036854775808 n", "9.2233720368547758e+18",
		"ZINCRBY a inf n", "inf", "ZINCRBY a -inf n", "(NaN)",
		"ZUNIONSTORE c 1 a WEIGHTS 0", ":2", "ZMSCORE c m n", "$1 0 $1 0")
}

func TestSortedSetPastTheLimit(t *testing.T) {
	r := newRequests(t)
	r.ctx.Settings.MaxScriptSteps = api.MinScriptSteps // so the limits of version 5 hold
	d := r.x.NewDict(keyspace.SortedSet, "z")
	for i := range 2*redis.MaxMembers + 2 {
		d.Set(fmt.Sprint(i), redis.EncodeScore(float64(i)))
	}
	d.Save()
	limit := fmt.Sprint(redis.MaxMembers, " members,")
	r.expect(fmt.Sprint("ZREMRANGEBYRANK z 0 ", redis.MaxMembers), limit, "ZUNIONSTORE z 1 z", limit,
		"EXPIRE z 100", ":1", "ZREMRANGEBYRANK z 1 -2", fmt.Sprint(":", 2*redis.MaxMembers),
		"ZRANK z 0", ":0", fmt.Sprint("ZRANK z ", 2*redis.MaxMembers+1), ":1", "TTL z", ":100")
}

func TestStreamIDsNeverGoBack(t *testing.T) {
	r := newRequests(t)
	r.expect("XADD s * f v", "5000-0", "XDEL s 5000", ":1")
	r.ctx.Now = 4000
	r.expect("XADD s MAXLEN 0 * f v", "5000-1", "RENAME s t", "+OK", "XADD t * f v", "5000-2",
		"XADD t 5000-18446744073709551615 f v", "$25", "XADD t 5000-* f v", "smaller",
		"XADD t * f v", "5001-0")
}

func TestStreamApproximateTrim(t *testing.T) {
	r := newRequests(t)
	r.expect("XADD s 1 f v", "1-0", "XADD s MAXLEN ~ 1 2 f v", "2-0", "XLEN s", ":2")
	for id := 3; id <= 650; id++ {
		r.expect(fmt.Sprintf("XADD s %d f v", id), fmt.Sprint(id, "-0"))
	}
	r.expect("XTRIM s MAXLEN ~ 610", ":0", "XTRIM s MAXLEN ~ 0 LIMIT 60", ":50",
		"XTRIM s MINID ~ 300", ":200", "XTRIM s MAXLEN ~ 10", ":390")
}
