package drystonetest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
)

// board has a part for every mistake.
type board struct {
	Scores map[string]int
	Last   string
	Seen   []string
	First  []string
	Rows   drystone.Map[string, []int]
	N      int
	Inner  *int
	Tree   []branch
	Holds  map[int]time.Duration
}

type branch struct{ Branches []branch }

func (b *board) score(_ *drystone.Context, player string) (int, error) {
	if b.Scores == nil {
		b.Scores = map[string]int{}
	}
	b.Scores[player]++
	return b.Scores[player], nil
}

// mistakes are operations that differ between nodes, or break another rule, and what Check says.
var mistakes = map[string]struct {
	do   func(*board, *drystone.Context, string) (string, error)
	read bool
	want []string
}{
	"map-order": {func(b *board, _ *drystone.Context, _ string) (string, error) {
		b.Seen = nil
		for player := range b.Scores {
			b.Seen = append(b.Seen, player)
		}
		return "", nil
	}, false, []string{"map-order(", "the field .Seen[", "order of a Go map"}},
	"clock": {func(b *board, _ *drystone.Context, _ string) (string, error) {
		b.Last = time.Now().Format(time.DateOnly)
		return "", nil
	}, false, []string{"clock(", "the field .Last differs", "It reads the system clock"}},
	"random": {func(b *board, _ *drystone.Context, _ string) (string, error) {
		b.N = rand.IntN(1000)
		return "", nil
	}, false, []string{"random(", "the field .N differs", "Context.Rand"}},
	"address": {func(b *board, _ *drystone.Context, _ string) (string, error) {
		b.Last = fmt.Sprint(&b.N)
		return "", nil
	}, false, []string{"address(", "the field .Last differs", "address of a value"}},
	"result": {func(*board, *drystone.Context, string) (string, error) {
		return time.Now().Format(time.DateOnly), nil
	}, false, []string{"result(", `it returns "2`, `and "2000-01-01"`, "It reads the system clock"}},
	"shared": {func(b *board, _ *drystone.Context, _ string) (string, error) {
		if b.Seen == nil {
			b.Seen = []string{"anna", "ben"}
			b.First = b.Seen[:1]
		}
		b.First[0] += "!"
		return "", nil
	}, false, []string{"shared(", "the field .Seen[0] differs", "a slice of a slice"}},
	"inner-pointer": {func(b *board, _ *drystone.Context, _ string) (string, error) {
		if b.Inner == nil {
			b.Inner = &b.N
		}
		*b.Inner++
		return "", nil
	}, false, []string{"inner-pointer(", "the field .N differs", "a pointer into a struct"}},
	"cycle": {func(b *board, _ *drystone.Context, _ string) (string, error) {
		b.Tree = make([]branch, 1)
		b.Tree[0].Branches = b.Tree
		return "", nil
	}, false, []string{"cannot be saved", "[]drystonetest.branch contains itself"}},
	"not-utf8": {func(*board, *drystone.Context, string) (string, error) {
		return "é"[:1], nil
	}, false, []string{"not-utf8(", "is not valid UTF-8"}},
	"half-done": {func(b *board, _ *drystone.Context, _ string) (string, error) {
		b.N++
		return "", errors.New("no")
	}, false, []string{"half-done(", "returns an error, but has changed the field .N"}},
	"in-place": {func(b *board, _ *drystone.Context, player string) (string, error) {
		row, found := b.Rows.Get(player)
		if !found {
			b.Rows.Set(player, []int{0})
			return "", nil
		}
		row[0]++
		return "", nil
	}, false, []string{"in-place(", "changes the field .Rows[", "in place"}},
	"writing-read": {func(b *board, _ *drystone.Context, _ string) (string, error) {
		b.N++
		return "", nil
	}, true, []string{"writing-read(", "changes the field .N", "drystone.Write"}},
	"panic": {func(b *board, _ *drystone.Context, player string) (string, error) {
		return player[:1], nil
	}, false, []string{`panic("")`, "panics", "check_test.go"}},
	"invariant": {func(b *board, _ *drystone.Context, _ string) (string, error) {
		b.N = -1
		return "", nil
	}, false, []string{"after invariant(", "N is negative"}},
}

// lateTimer has the mistakes that a timer can make after each write.
var lateTimer = map[string]struct {
	do   func(*board, *drystone.Context) time.Duration
	want []string
}{
	"timer-clock": {func(b *board, _ *drystone.Context) time.Duration {
		if len(b.Scores) > 0 {
			b.Last = time.Now().Format(time.DateOnly)
		}
		return 0
	}, []string{"the timer, which runs after score(", "field .Last differs",
		"It reads the system clock"}},
	// Each score adds a hold of 1 ms, so holds end together only if no time passes between calls.
	"timer-order": {func(b *board, ctx *drystone.Context) (next time.Duration) {
		scored := 0
		for _, n := range b.Scores {
			scored += n
		}
		if b.Holds == nil {
			b.Holds = map[int]time.Duration{}
		}
		if scored > b.N {
			b.N, b.Holds[scored] = scored, ctx.LogTime+time.Millisecond
		}
		var ended []string
		for id, until := range b.Holds {
			if until > ctx.LogTime {
				next = time.Millisecond
				continue
			}
			ended = append(ended, fmt.Sprint(id))
			delete(b.Holds, id)
		}
		if len(ended) >= 15 { // more than random steps bring together
			b.Seen = ended
		}
		return next
	}, []string{"the timer is not deterministic", "field .Seen[", "order of a Go map"}},
	"timer-panic": {func(b *board, _ *drystone.Context) time.Duration {
		if len(b.Scores) == 0 {
			return 0
		}
		return time.Duration(b.Seen[0][0])
	}, []string{"the timer, which runs after score(", " panics: "}},
}

// A test that is run as a process of its own fails with the mistake in this variable.
const mistake = "DRYSTONETEST_MISTAKE"

func TestMistakes(t *testing.T) {
	if name := os.Getenv(mistake); name != "" {
		app := drystone.New[board]("board")
		drystone.Write(app, "score", (*board).score)
		drystone.Read(app, "players", func(b *board, _ *drystone.Context, _ drystone.None) (int, error) {
			return len(b.Scores), nil
		})
		if m := mistakes[name]; m.read {
			drystone.Read(app, name, m.do)
		} else if m.do != nil {
			drystone.Write(app, name, m.do)
		} else {
			app.Timer(lateTimer[name].do)
		}
		Check(t, app, func(b *board) error {
			if b.N < 0 {
				return errors.New("N is negative")
			}
			return nil
		})
		return
	}
	says := map[string][]string{}
	for name, m := range mistakes {
		says[name] = m.want
	}
	for name, m := range lateTimer {
		says[name] = m.want
	}
	for name, all := range says {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			again := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^TestMistakes$")
			again.Env = append(os.Environ(), mistake+"="+name)
			said, err := again.CombinedOutput()
			if err == nil {
				t.Fatal("Check has found nothing")
			}
			if strings.Contains(string(said), "\tplayers(") {
				t.Errorf("it tells of reads, which have changed nothing:\n%s", said)
			}
			for _, want := range all {
				if !strings.Contains(string(said), want) {
					t.Errorf("it does not say %q:\n%s", want, said)
				}
			}
		})
	}
}

// Nobody executes an operation that must wait, neither one copy nor a cluster.
func TestWaitingIsNotExecuted(t *testing.T) {
	type box struct{ N int }
	app := drystone.New[box]("box")
	drystone.Write(app, "add", func(b *box, _ *drystone.Context, by int) (int, error) {
		if by%50 != 0 { // so there is rarely anything
			return 0, errors.New("no")
		}
		b.N++
		return b.N, nil
	})
	ready := func(b *box, _ string) bool { return b.N > 0 }
	drystone.WriteWhen(app, "take", ready, func(b *box, _ *drystone.Context, _ string) (int, error) {
		if b.N == 0 {
			panic("there is nothing to take")
		}
		b.N--
		return b.N, nil
	})
	Check(t, app)
}

// What keeps the rules passes, with leases that end and inputs of its own.
func TestAnHonestApplication(t *testing.T) {
	app := drystone.New[queue]("queue")
	add := drystone.Write(app, "add", (*queue).add)
	drystone.WriteWhen(app, "take", (*queue).hasJob, (*queue).take)
	drystone.Write(app, "done", (*queue).done)
	drystone.Read(app, "left", (*queue).left)
	app.Timer((*queue).expire)
	added := 0
	Inputs(t, add, func(r *rand.Rand) string {
		added++
		return fmt.Sprint("job ", r.IntN(10))
	})
	done, expired := 0, 0
	Check(t, app, func(q *queue) error {
		if q.Added != q.Done+q.jobs.Len()+q.taken.Len() {
			return fmt.Errorf("of %d jobs %d are done, %d wait, and %d are taken", q.Added, q.Done,
				q.jobs.Len(), q.taken.Len())
		}
		done, expired = done+q.Done, expired+q.expired
		return nil
	})
	if added == 0 || done == 0 || expired == 0 {
		t.Errorf("%d jobs were added, %d done, and %d leases ended", added, done, expired)
	}
}

type queue struct {
	jobs, taken          drystone.Map[uint64, time.Duration]
	Added, Done, expired int
	Ends                 time.Time
	Looked               int // how often the timer ran, also after writes that were refused
}

func (q *queue) add(ctx *drystone.Context, _ string) (uint64, error) {
	q.jobs.Set(ctx.Op, 0)
	q.Added++
	return ctx.Op, nil
}

func (q *queue) hasJob(time.Duration) bool { return q.jobs.Len() > 0 }

func (q *queue) take(ctx *drystone.Context, lease time.Duration) (uint64, error) {
	for job := range q.jobs.All() {
		q.jobs.Delete(job)
		q.taken.Set(job, ctx.LogTime+lease)
		return job, nil
	}
	return 0, errors.New("there is no job")
}

func (q *queue) done(_ *drystone.Context, job uint64) (drystone.None, error) {
	if !q.taken.Delete(job) {
		return nil, errors.New("the lease has ended")
	}
	q.Done++
	return nil, nil
}

func (q *queue) left(*drystone.Context, drystone.None) (int, error) { return q.jobs.Len(), nil }

func (q *queue) expire(ctx *drystone.Context) (next time.Duration) {
	q.Looked++
	for job, ends := range q.taken.All() {
		switch left := ends - ctx.LogTime; {
		case left <= 0:
			q.taken.Delete(job)
			q.jobs.Set(job, 0)
			q.expired++
		case next == 0 || left < next:
			next = left
		}
	}
	return next
}

// A release that answers otherwise is found, and one that only adds something passes.
func TestUpgrade(t *testing.T) {
	release := func(add func(*queue, *drystone.Context, string) (uint64, error)) *drystone.App[queue] {
		app := drystone.New[queue]("queue")
		drystone.Write(app, "add", add)
		drystone.WriteWhen(app, "take", (*queue).hasJob, (*queue).take)
		return app
	}
	old, now := release((*queue).add), release((*queue).add)
	drystone.Write(now, "done", (*queue).done)
	type sum struct{ N int }
	type sum2 struct {
		N     int
		Most  int
		Limit struct{ Rate int } `json:"limit"`
	}
	switch os.Getenv(mistake) {
	case "another answer":
		now = release(func(q *queue, ctx *drystone.Context, job string) (uint64, error) {
			id, err := q.add(ctx, job)
			return id + 1, err
		})
	case "another state":
		now = release(func(q *queue, ctx *drystone.Context, job string) (uint64, error) {
			q.Done++
			return q.add(ctx, job)
		})
	case "another field":
		drystone.Write(old, "sum", func(q *queue, _ *drystone.Context, _ drystone.None) ([]sum, error) {
			return []sum{{q.Added}}, nil
		})
		drystone.Write(now, "sum", func(q *queue, _ *drystone.Context, _ drystone.None) ([]sum2, error) {
			return []sum2{{N: q.Added}}, nil
		})
	}
	Upgrade(t, old, now)
	if os.Getenv(mistake) != "" {
		return
	}
	for name, want := range map[string]string{
		"another answer": "has a different result in the new release.",
		"another state":  "the field .Done of the state differs from the old release",
		"another field": "a different result in the new release: its fields Most and limit are new. " +
			"Tag a new field of a result with `json:\",omitzero\"`",
	} {
		again := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^TestUpgrade$")
		again.Env = append(os.Environ(), mistake+"="+name)
		if said, err := again.CombinedOutput(); err == nil || !strings.Contains(string(said), want) {
			t.Errorf("it does not say %q:\n%s", want, said)
		}
	}
}

// An upgrade that would leave the nodes with different states is found, and so is one that panics.
func TestUpgradeOfState(t *testing.T) {
	upgrades := map[string]struct {
		change func(*queue, *drystone.Context)
		want   string
	}{
		"clock": {func(q *queue, _ *drystone.Context) {
			q.Done = int(time.Now().Unix())
		}, "the upgrade is not deterministic: the field .Done differs"},
		"panic": {func(q *queue, _ *drystone.Context) { panic("no") }, "the upgrade panics: no"},
	}
	old, now := drystone.New[queue]("queue"), drystone.New[queue]("queue")
	for _, app := range []*drystone.App[queue]{old, now} {
		drystone.Write(app, "add", (*queue).add)
	}
	now.Upgrade(2, nil)
	if name := os.Getenv(mistake); name != "" {
		now.Upgrade(3, upgrades[name].change)
	}
	Upgrade(t, old, now)
	if os.Getenv(mistake) != "" {
		return
	}
	for name, u := range upgrades {
		again := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^TestUpgradeOfState$")
		again.Env = append(os.Environ(), mistake+"="+name)
		if said, err := again.CombinedOutput(); err == nil || !strings.Contains(string(said), u.want) {
			t.Errorf("it does not say %q:\n%s", u.want, said)
		}
	}
}

// A clock is found in an operation that works only with what an earlier result held, and a timer
// that forgets what it has just set, and an operation that nothing has ever got through.
func TestCheckReaches(t *testing.T) {
	type held struct{ Job, Lease uint64 }
	plants := map[string]struct {
		plant func(*drystone.App[queue])
		want  string
	}{
		"pair": {func(app *drystone.App[queue]) {
			drystone.Write(app, "hold", func(q *queue, ctx *drystone.Context, _ string) (held, error) {
				q.taken.Set(ctx.Op, 7*time.Duration(ctx.Op))
				return held{ctx.Op, 7 * ctx.Op}, nil
			})
			drystone.Write(app, "free", func(q *queue, _ *drystone.Context, h held) (drystone.None, error) {
				if lease, ok := q.taken.Get(h.Job); !ok || lease != time.Duration(h.Lease) || h.Lease == 0 {
					return nil, errors.New("it is not held")
				}
				q.Done = int(time.Now().Unix())
				return nil, nil
			})
		}, "free("},
		"timer": {func(app *drystone.App[queue]) {
			app.Timer(func(q *queue, ctx *drystone.Context) time.Duration {
				for job := range q.jobs.All() {
					q.jobs.Delete(job)
					q.taken.Set(job, ctx.LogTime+time.Second)
					return 0
				}
				for _, ends := range q.taken.All() {
					return max(ends-ctx.LogTime, time.Hour)
				}
				return 0
			})
		}, "returns 0 as the time until its next deadline, but returns 1h0m0s when"},
		"durations": {func(app *drystone.App[queue]) {
			type rest struct{ For time.Duration }
			drystone.Write(app, "rest", func(_ *queue, _ *drystone.Context, r rest) (rest, error) {
				if r.For == 1500*time.Millisecond {
					panic("no")
				}
				return r, nil
			})
		}, `rest({"For":"1.5s"}) panics`},
		"date": {func(app *drystone.App[queue]) {
			type season struct{ Ends time.Time }
			drystone.Write(app, "open", func(q *queue, _ *drystone.Context, s season) (int, error) {
				q.Ends = s.Ends
				return 0, nil
			})
			app.Timer(func(q *queue, ctx *drystone.Context) time.Duration {
				left := q.Ends.Sub(ctx.Now)
				if left <= 0 && left > -2*time.Second { // it ran in time, or soon after
					panic("it has ended")
				}
				return max(left, 0)
			})
		}, "it has ended"},
		"no more": {func(app *drystone.App[queue]) {
			drystone.Write(app, "shut", func(_ *queue, ctx *drystone.Context, _ int) (drystone.None, error) {
				if ctx.Version >= 2 {
					return nil, errors.New("closed")
				}
				return nil, nil
			})
			app.Upgrade(2, nil)
		}, "shut never succeeded"},
		"never": {func(app *drystone.App[queue]) {
			drystone.Write(app, "shut", func(*queue, *drystone.Context, string) (drystone.None, error) {
				return nil, errors.New("closed")
			})
		}, "shut never succeeded"},
	}
	if p, ok := plants[os.Getenv(mistake)]; ok {
		app := drystone.New[queue]("queue")
		drystone.Write(app, "add", (*queue).add)
		p.plant(app)
		Check(t, app)
		return
	}
	for name, p := range plants {
		again := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^TestCheckReaches$")
		again.Env = append(os.Environ(), mistake+"="+name)
		if said, err := again.CombinedOutput(); err == nil || !strings.Contains(string(said), p.want) {
			t.Errorf("it does not say %q:\n%s", p.want, said)
		}
	}
}

type Named struct{ Name string }

type ticket struct {
	*Named // nil
	ID     int
}

// A result may lack what it embeds.
func TestEmbeddedNil(t *testing.T) {
	app := drystone.New[board]("board")
	drystone.Write(app, "buy", func(b *board, _ *drystone.Context, _ drystone.None) (ticket, error) {
		b.N++
		return ticket{ID: b.N}, nil
	})
	type use struct {
		ID   int
		Name string
	}
	drystone.Write(app, "use", func(b *board, _ *drystone.Context, u use) (string, error) {
		return u.Name, nil
	})
	Check(t, app)
}
