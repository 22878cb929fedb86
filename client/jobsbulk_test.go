package client_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

func numbersBelow(n int) (all []int) {
	for i := range n {
		all = append(all, i)
	}
	return all
}

func setSetting(t *testing.T, c *client.Client, name string, value uint64) {
	_, _, err := c.ChangeSettings(t.Context(), client.Settings{name: value}, client.WriteOptions{})
	if err != nil {
		t.Fatal(err)
	}
}

// popAll returns the waiting jobs of a stack, oldest first.
func popAll(t *testing.T, c *client.Client, stack string) (values []string) {
	for {
		r, err := c.Pop(t.Context(), stack, client.PopOptions{End: client.Bottom, Count: 1000})
		if err != nil && !errors.Is(err, client.ErrNoSuchStack) {
			t.Fatal(err)
		}
		if len(r.Values) == 0 {
			return values
		}
		for _, v := range r.Values {
			values = append(values, string(v))
		}
	}
}

func TestEnqueueManyKeepsTheOrder(t *testing.T) {
	c := clientWithMails(t)
	const stack = "numbers\xff"
	options := func(n int) (o client.EnqueueOptions) {
		switch {
		case n >= 1000:
		case n%5 == 0:
			o.Unique = fmt.Sprint(n % 500)
		case n%5 <= 2:
			o.Delay = time.Hour
		}
		return o
	}
	values := numbersBelow(12_000)
	results, err := client.NewJobs[int](c, stack).EnqueueMany(t.Context(), values, options)
	if err != nil || len(results) != len(values) {
		t.Fatalf("%d results: %v", len(results), err)
	}
	var waiting []string
	for n, r := range results {
		isDuplicate := n >= 500 && options(n).Unique != ""
		if r.Duplicate != isDuplicate || isDuplicate && r.Job != results[n-500].Job ||
			(r.Job == 0) != (options(n) == client.EnqueueOptions{}) {
			t.Fatalf("job %d has the result %+v", n, r)
		}
		if !isDuplicate && options(n).Delay == 0 {
			waiting = append(waiting, fmt.Sprint(n))
		}
	}
	if got := popAll(t, c, stack); !slices.Equal(got, waiting) {
		t.Errorf("%d jobs wait, want %d in order", len(got), len(waiting))
	}
	delayed, err := c.ListDelayed(t.Context(), stack, client.ListDelayedOptions{Limit: 1000})
	if len(delayed.Items) != 400 {
		t.Fatalf("%d jobs are delayed: %v", len(delayed.Items), err)
	}
	for _, item := range delayed.Items {
		n := slices.IndexFunc(results, func(r client.Enqueued) bool { return r.Job == item.Job })
		if fmt.Sprint(n) != string(item.Value) {
			t.Fatalf("job %s has the ID of result %d", item.Value, n)
		}
	}
}

func TestEnqueueManyChecksAllJobsFirst(t *testing.T) {
	c := clientWithMails(t)
	setSetting(t, c, "max_value_bytes", 1024)
	for _, bad := range []struct {
		value any
		o     client.EnqueueOptions
	}{
		{value: math.NaN()},
		{value: strings.Repeat("x", 1023)},
		{o: client.EnqueueOptions{WriteOptions: client.WriteOptions{Key: "k"}}},
		{o: client.EnqueueOptions{Keep: time.Hour}},
		{o: client.EnqueueOptions{Unique: "a", Keep: -1}},
		{o: client.EnqueueOptions{Unique: "a", Keep: math.MaxInt64}},
		{o: client.EnqueueOptions{Unique: "\xff"}},
		{o: client.EnqueueOptions{Delay: math.MaxInt64}},
		{o: client.EnqueueOptions{Delay: 1, At: time.Now()}},
		{o: client.EnqueueOptions{At: time.Now().AddDate(9000, 0, 0)}},
	} {
		options := func(value any) client.EnqueueOptions {
			if value == "good" {
				return client.EnqueueOptions{}
			}
			return bad.o
		}
		for _, good := range []int{2, 5000} {
			values := append(slices.Repeat([]any{"good"}, good), bad.value)
			results, err := client.NewJobs[any](c, "jobs").EnqueueMany(t.Context(), values, options)
			e, _ := errors.AsType[*client.Error](err)
			if !errors.Is(err, client.ErrNotApplied) || e.Step != good+1 ||
				len(results)+len(popAll(t, c, "jobs")) > 0 {
				t.Errorf("%.20v with %+v after %d jobs: %d results, %v", bad.value, bad.o, good,
					len(results), err)
			}
		}
	}
}

// The values, the names and the stack all grow as much as they can in JSON.
func TestEnqueueManyStaysWithinALowLimit(t *testing.T) {
	c := clientWithMails(t)
	setSetting(t, c, "max_value_bytes", 1024)
	jobs := client.NewJobs[string](c, strings.Repeat("<", 500))
	values := slices.Repeat([]string{strings.Repeat(`"`, 511)}, 300)
	named := func(string) client.EnqueueOptions {
		return client.EnqueueOptions{Unique: strings.Repeat("\x01", 220) + client.NewKey()[:26]}
	}
	for _, options := range []func(string) client.EnqueueOptions{nil, named} {
		_, err := jobs.EnqueueMany(t.Context(), values, options)
		if got := len(popAll(t, c, jobs.Stack())); err != nil || got != len(values) {
			t.Errorf("%d jobs are enqueued: %v", got, err)
		}
	}
}

func TestEnqueueManyStoresWhatEnqueueStores(t *testing.T) {
	c := clientWithMails(t)
	jobs := client.NewJobs[json.RawMessage](c, "jobs")
	for _, value := range []string{`"<ä>\"\\\n"`, "{\n\t\"a\": 1}", "\"\u2028\x7f\"", "\"\xff\""} {
		_, one := jobs.Enqueue(t.Context(), []byte(value), client.EnqueueOptions{})
		_, many := jobs.EnqueueMany(t.Context(), []json.RawMessage{[]byte(value)}, nil)
		if got := popAll(t, c, "jobs"); len(got) != 2 || got[0] != got[1] {
			t.Errorf("%q is stored as %q: %v, %v", value, got, one, many)
		}
	}
}

func TestEnqueueManySendsAtAndKeep(t *testing.T) {
	c := clientWithMails(t)
	jobs := client.NewJobs[int](c, "jobs")
	all := []client.EnqueueOptions{{At: time.Now().Add(time.Hour)}, {Unique: "a", Keep: time.Hour}}
	options := func(n int) client.EnqueueOptions { return all[n] }
	for _, want := range [][]string{{"1"}, nil} {
		_, err := jobs.EnqueueMany(t.Context(), []int{0, 1}, options)
		if got := popAll(t, c, "jobs"); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q are waiting, want %q: %v", got, want, err)
		}
	}
}
