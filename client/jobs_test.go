package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// clientWithMails returns the client of a new node that has these jobs in the stack "mails".
func clientWithMails(t *testing.T, jobs ...string) *client.Client {
	slow.Long(t)
	t.Parallel()
	c, stop := withMails(jobs...)
	t.Cleanup(stop)
	return c
}

// drain returns the values of a queue's jobs, in the order in which a worker gets them.
func drain[T any](t *testing.T, jobs *client.Jobs[T]) (values []T) {
	t.Helper()
	collect := func(_ context.Context, value T, _ *client.Job) error {
		values = append(values, value)
		return nil
	}
	o := client.WorkOptions{UntilEmpty: true, OnError: func(error) {}}
	if err := jobs.Work(t.Context(), collect, o); err != nil {
		t.Fatal(err)
	}
	return values
}

func TestJobsAreStoredAsPlainJSON(t *testing.T) {
	c := clientWithMails(t)
	mails := client.NewJobs[Mail](c, "mails")
	dueAtOnce := []client.EnqueueOptions{
		{}, {Unique: "a"}, {Delay: -time.Hour}, {Unique: "b", Delay: -time.Hour},
		{At: time.Now().Add(-time.Hour)},
	}
	for _, o := range dueAtOnce {
		if _, err := mails.Enqueue(t.Context(), Mail{To: "<änna>"}, o); err != nil {
			t.Fatalf("%+v: %v", o, err)
		}
		popped, err := c.Pop(t.Context(), "mails", client.PopOptions{})
		if got := fmt.Sprintf("%s", popped.Values); got != `[{"to":"<änna>"}]` {
			t.Errorf("%+v: the stack has %s, %v", o, got, err)
		}
	}
}

// big.Int has its JSON methods on the pointer, so as a value it would be encoded as {}.
func TestJobsUseMethodsWithPointerReceivers(t *testing.T) {
	numbers := client.NewJobs[big.Int](clientWithMails(t), "numbers")
	if _, err := numbers.Enqueue(t.Context(), *big.NewInt(17), client.EnqueueOptions{}); err != nil {
		t.Fatal(err)
	}
	if got := drain(t, numbers); len(got) != 1 || got[0].Int64() != 17 {
		t.Errorf("the worker got %v, want 17", got)
	}
}

func TestJobsThatDoNotDecodeBecomeDeadLetters(t *testing.T) {
	invalid := []string{"anna", "", `{"to":7}`, `["anna"]`, `{"to":"a"} {"to":"b"}`, "\xff"}
	valid := []string{"{\"to\":\"anna\"}\r\n", `{"to":"ben","added":1}`, `{}`}
	c := clientWithMails(t, slices.Concat(invalid, valid)...)

	got := drain(t, client.NewJobs[Mail](c, "mails"))
	if want := []Mail{{"anna"}, {"ben"}, {}}; !slices.Equal(got, want) {
		t.Errorf("the worker got %v, want %v", got, want)
	}
	dead, err := c.ListDead(t.Context(), "mails", client.ListDeadOptions{})
	if len(dead.Items) != len(invalid) {
		t.Fatalf("the dead letters are %+v, %v", dead.Items, err)
	}
	const reason = "the job is not valid JSON for the Go type client_test.Mail: "
	for i, d := range dead.Items {
		if string(d.Value) != invalid[i] || d.Deliveries != 1 || !strings.HasPrefix(d.Error, reason) {
			t.Errorf("%q became the dead letter %+v", invalid[i], d)
		}
	}
}

func TestJobsThatDoNotDecodeKeepTheirOrderWithoutALimit(t *testing.T) {
	c := clientWithMails(t)
	anyJobs := client.NewJobs[any](c, "ledger")
	ordered := client.EnqueueOptions{Group: "account", GroupConcurrency: 1}
	for _, value := range []any{"refund", 5} {
		if _, err := anyJobs.Enqueue(t.Context(), value, ordered); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o := client.WorkOptions{MaxDeliveries: -1, Backoff: -1, UntilEmpty: true}
	o.OnError = func(err error) {
		if failure, ok := errors.AsType[*client.JobError](err); ok && failure.Job.Deliveries == 2 {
			cancel()
		}
	}
	oldWorker := func(_ context.Context, value int, _ *client.Job) error {
		t.Errorf("the job %d has overtaken the first", value)
		return nil
	}
	if err := client.NewJobs[int](c, "ledger").Work(ctx, oldWorker, o); err != nil {
		t.Fatal(err)
	}
	if got := drain(t, anyJobs); !slices.Equal(got, []any{"refund", 5.0}) {
		t.Errorf("the new worker got %v", got)
	}
}

// amount is a job whose decoder gives up the value "obsolete".
type amount int

func (a *amount) UnmarshalJSON(data []byte) error {
	if string(data) == `"obsolete"` {
		return client.GiveUp(nil)
	}
	return json.Unmarshal(data, (*int)(a))
}

func TestOrderedJobsAreGivenUpOnlyByChoice(t *testing.T) {
	type function func(c *client.Client, job *client.Job) error
	fails := func(*client.Client, *client.Job) error { return errors.New("no bank") }
	givesUp := func(*client.Client, *client.Job) error { return client.GiveUp(nil) }
	hasInvalidFollowUp := func(c *client.Client, job *client.Job) error {
		o := client.EnqueueOptions{Keep: time.Hour}
		return client.NewJobs[int](c, "ledger").EnqueueOnAck(job, 3, o)
	}
	hasRefusedFollowUp := func(c *client.Client, job *client.Job) error {
		if _, err := c.Put(t.Context(), "key", []byte("no stack"), client.PutOptions{}); err != nil {
			t.Error(err)
		}
		return client.NewJobs[int](c, "key").EnqueueOnAck(job, 3, client.EnqueueOptions{})
	}
	const never = client.DefaultMaxDeliveries + 5
	for name, test := range map[string]struct {
		first              any
		do                 function
		concurrency, limit int
		diesAt             uint64
	}{
		"failure":                {1, fails, 1, 0, never},
		"failure, chosen limit":  {1, fails, 1, client.DefaultMaxDeliveries, 20},
		"failure, no order":      {1, fails, 2, 0, 20},
		"undecodable":            {"text", nil, 1, 0, never},
		"undecodable, limit":     {"text", nil, 1, 3, 1},
		"undecodable, no order":  {"text", nil, 2, 0, 1},
		"GiveUp":                 {1, givesUp, 1, 0, 1},
		"follow-up":              {1, hasInvalidFollowUp, 1, 0, never},
		"follow-up, no limit":    {1, hasInvalidFollowUp, 1, -1, never},
		"follow-up, but a limit": {1, hasInvalidFollowUp, 1, 3, 1},
		"refusal":                {1, hasRefusedFollowUp, 1, 0, never},
		"refusal, but a limit":   {1, hasRefusedFollowUp, 1, 3, 1},
		"refusal, no order":      {1, hasRefusedFollowUp, 2, 0, 1},
		"GiveUp of the decoder":  {"obsolete", nil, 1, 0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			c := clientWithMails(t)
			group := client.EnqueueOptions{Group: "anna", GroupConcurrency: test.concurrency}
			_, err := client.NewJobs[any](c, "ledger").Enqueue(t.Context(), test.first, group)
			if err != nil {
				t.Fatal(err)
			}
			drained := make(chan struct{})
			var last *client.JobError
			o := client.WorkOptions{MaxDeliveries: test.limit, Backoff: -1, Drain: drained}
			o.OnError = func(err error) {
				if failure, ok := errors.AsType[*client.JobError](err); ok && last == nil &&
					(failure.Dead || failure.Job.Deliveries == never) {
					last = failure
					close(drained)
				}
			}
			q := client.NewJobs[amount](c, "ledger")
			do := func(_ context.Context, _ amount, job *client.Job) error { return test.do(c, job) }
			if err := q.Work(t.Context(), do, o); err != nil {
				t.Fatal(err)
			}
			dead, err := c.ListDead(t.Context(), "ledger", client.ListDeadOptions{})
			wantDead := test.diesAt != never
			if err != nil || last.Job.Deliveries != test.diesAt || last.Dead != wantDead ||
				(len(dead.Items) == 1) != wantDead {
				t.Errorf("after %q, the dead letters are %+v (%v)", last, dead.Items, err)
			}
		})
	}
}

func TestJobsRefuseInvalidInput(t *testing.T) {
	c := clientWithMails(t)
	numbers := client.NewJobs[float64](c, "numbers")
	for _, test := range []struct {
		value float64
		o     client.EnqueueOptions
		want  string
	}{
		{math.NaN(), client.EnqueueOptions{}, "cannot be encoded as JSON"},
		{1, client.EnqueueOptions{Keep: time.Hour}, "Keep requires a name"},
		{1, client.EnqueueOptions{Unique: "a", Keep: -time.Hour}, "keep_ms"},
		{1, client.EnqueueOptions{Unique: "\xff"}, "UTF-8"},
		{1, client.EnqueueOptions{Delay: time.Hour, At: time.Now()}, "delay"},
	} {
		_, err := numbers.Enqueue(t.Context(), test.value, test.o)
		if !errors.Is(err, client.ErrNotApplied) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%v with %+v: %v; want %q", test.value, test.o, err, test.want)
		}
	}
	if err := numbers.Work(t.Context(), nil, client.WorkOptions{}); err == nil {
		t.Error("Work accepts a nil function")
	}
	_, err := c.Size(t.Context(), "numbers", client.ReadOptions{})
	if !errors.Is(err, client.ErrNoSuchStack) {
		t.Errorf("a refused job has created the stack: %v", err)
	}
}

func TestJobsReturnTheJobID(t *testing.T) {
	c := clientWithMails(t)
	mails := client.NewJobs[Mail](c, "mails")
	for _, name := range []string{"", "named"} {
		o := client.EnqueueOptions{Unique: name, Delay: time.Hour}
		r, err := mails.Enqueue(t.Context(), Mail{}, o)
		if err != nil {
			t.Fatal(err)
		}
		cancelled, err := c.CancelJob(t.Context(), "mails", r.Job, client.WriteOptions{})
		if !cancelled.Cancelled {
			t.Errorf("job %d with the name %q was not cancelled: %v", r.Job, name, err)
		}
	}
}

func TestJobsPassOnTheIdempotencyKey(t *testing.T) {
	mails := client.NewJobs[Mail](clientWithMails(t), "mails")
	for _, name := range []string{"", "named"} {
		o := client.EnqueueOptions{Unique: name, WriteOptions: client.WriteOptions{Key: "key-" + name}}
		for _, want := range []bool{false, true} {
			if r, err := mails.Enqueue(t.Context(), Mail{}, o); err != nil || r.Replayed != want {
				t.Errorf("with the name %q: %+v, %v; want Replayed %v", name, r, err, want)
			}
		}
	}
}

func TestJobsCancelBeforeTheFirstJob(t *testing.T) {
	mails := client.NewJobs[Mail](clientWithMails(t), "mails")
	if cancelled, err := mails.Cancel(t.Context(), "a"); cancelled || err != nil {
		t.Errorf("Cancel returns %v, %v; want false, nil", cancelled, err)
	}
}

func TestGiveUpAndRetryAfterCanBeToldApart(t *testing.T) {
	cause := errors.New("cause")
	for _, test := range []struct {
		err      error
		isGiveUp bool
		delay    time.Duration
	}{
		{nil, false, 0},
		{cause, false, 0},
		{client.ErrReturnJob, false, 0},
		{client.GiveUp(nil), true, 0},
		{fmt.Errorf("wrapped: %w", client.GiveUp(cause)), true, 0},
		{fmt.Errorf("wrapped: %w", client.RetryAfter(time.Hour, cause)), false, time.Hour},
		{client.RetryAfter(time.Hour, client.ErrReturnJob), false, time.Hour},
		{client.RetryAfter(0, cause), false, time.Millisecond},
		// As in Work, the outer of the two counts, and the sentinel errors come first.
		{client.GiveUp(client.RetryAfter(time.Hour, cause)), true, 0},
		{client.RetryAfter(time.Hour, client.GiveUp(cause)), false, time.Hour},
		{client.GiveUp(client.ErrReturnJob), false, 0},
		{client.GiveUp(client.ErrStopWorker), false, 0},
		{client.RetryAfter(time.Hour, client.ErrStopWorker), false, 0},
	} {
		isGiveUp := client.IsGiveUp(test.err)
		delay, isRetry := client.RetryDelay(test.err)
		if isGiveUp != test.isGiveUp || delay != test.delay || isRetry != (test.delay > 0) {
			t.Errorf("%#v: IsGiveUp is %v, and RetryDelay is %v, %v", test.err, isGiveUp, delay, isRetry)
		}
	}
}

// A change of the node's reply would slow every worker down, and fail no other test.
func TestReserveHasItsUsualForm(t *testing.T) {
	c := clientWithMails(t, `{"to":"änna"}`+"\n")
	_, err := c.PushUnique(t.Context(), "mails", "ben", nil, client.UniqueOptions{})
	must(err)
	request := strings.NewReader(`{"stacks":["mails"],"count":2}`)
	response, err := http.Post(c.Endpoints()[0]+"/v1/reserve", "application/json", request)
	must(err)
	defer response.Body.Close()
	if reply, _ := io.ReadAll(response.Body); !client.IsUsualReserve(reply) {
		t.Errorf("the worker needs package json for %s", reply)
	}
}
