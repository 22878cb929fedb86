package drystonetest

import (
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
)

// finds runs a test in a process of its own, where it must fail with all of these words.
func finds(t *testing.T, test func(), want ...string) {
	t.Helper()
	if os.Getenv(mistake) != "" {
		test()
		return
	}
	again := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^"+t.Name()+"$")
	again.Env = append(os.Environ(), mistake+"=yes")
	said, err := again.CombinedOutput()
	for _, words := range want {
		if err == nil || !strings.Contains(string(said), words) {
			t.Errorf("it does not say %q:\n%s", words, said)
		}
	}
}

// Without help, Check gets through operations of which each needs the result of the one before.
func TestCheckGoesDeep(t *testing.T) {
	type job struct {
		Queue     string
		ID, Lease uint64
	}
	type order struct {
		Queue string
		Kind  string `help:"mail or print"`
		Zone  string `example:"eu-1"`
		At    time.Time
		After time.Duration
	}
	type stages struct{ Jobs drystone.Map[job, int] }
	app, completed := drystone.New[stages]("stages"), map[job]bool{}
	drystone.Write(app, "order", func(s *stages, ctx *drystone.Context, o order) (job, error) {
		if o.Kind != "mail" && o.Kind != "print" || o.Queue == "" || o.Zone != "eu-1" ||
			!o.At.IsZero() && o.After != 0 {
			return job{}, errors.New("no such order")
		}
		j := job{Queue: o.Queue, ID: 1000 + ctx.Op}
		s.Jobs.Set(j, 0)
		return j, nil
	})
	for stage, name := range []string{"claim", "fail", "retry", "extend", "complete"} {
		drystone.Write(app, name, func(s *stages, ctx *drystone.Context, j job) (job, error) {
			if at, ok := s.Jobs.Get(j); !ok || at != stage {
				return job{}, errors.New("not now")
			}
			if name == "complete" {
				completed[j] = true
			}
			s.Jobs.Delete(j)
			j.Lease = 7919 * ctx.Op
			s.Jobs.Set(j, stage+1)
			return j, nil
		})
	}
	if Check(t, app); len(completed) < 10 {
		t.Errorf("only %d jobs came to the end", len(completed))
	}
}

// safe opens only with what no result tells.
func safe() (*drystone.App[board], *drystone.Operation[int, bool]) {
	app := drystone.New[board]("safe")
	app.Upgrade(2, func(b *board, _ *drystone.Context) { b.N = 4711 })
	return app, drystone.Write(app, "open", func(b *board, _ *drystone.Context, n int) (bool, error) {
		if b.N == 0 {
			panic("it runs before its upgrade")
		}
		if n != b.N {
			return false, errors.New("wrong number")
		}
		return true, nil
	})
}

func TestInputsFrom(t *testing.T) {
	app, open := safe()
	InputsFrom(t, open, func(_ *rand.Rand, b *board) int { return b.N })
	t.Run("in a subtest", func(t *testing.T) { Check(t, app) })
}

func TestRefusalsAreShown(t *testing.T) {
	app, _ := safe()
	finds(t, func() { Check(t, app) }, "\topen(", "wrong number", "InputsFrom")
}

// Inputs of the new release reach the old one by the names of their fields. Reads may change.
func TestInputsOfTheOtherRelease(t *testing.T) {
	type entry struct {
		Player string
		Score  int
	}
	type entry2 struct {
		Country, Player string
		Score           int
	}
	old, now := drystone.New[board]("board"), drystone.New[board]("board")
	drystone.Write(old, "enter", func(_ *board, _ *drystone.Context, e entry) (bool, error) {
		return e == entry{"ann", 7}, nil
	})
	enter := drystone.Write(now, "enter", func(*board, *drystone.Context, entry2) (bool, error) {
		return true, nil
	})
	for i, app := range []*drystone.App[board]{old, now} {
		drystone.Read(app, "release", func(*board, *drystone.Context, int) (int, error) { return i, nil })
	}
	Inputs(t, enter, func(*rand.Rand) entry2 { return entry2{"de", "ann", 7} })
	Upgrade(t, old, now)
}

// A third release has a new limit, and takes the version of the second for it.
func TestUpgradeFindsANewLimit(t *testing.T) {
	release := func(most int) *drystone.App[board] {
		app := drystone.New[board]("board")
		app.Upgrade(2, nil)
		drystone.Write(app, "add", func(_ *board, ctx *drystone.Context, n int) (bool, error) {
			if ctx.Version >= 2 && n > most {
				return false, errors.New("too much")
			}
			return true, nil
		})
		return app
	}
	finds(t, func() { Upgrade(t, release(1<<30), release(1000)) }, "old: true", "new: the error 409")
}

// An upgrade forgets to fill a new field from the old data.
func TestInvariantsAfterUpgrade(t *testing.T) {
	old, now := drystone.New[board]("board"), drystone.New[board]("board")
	drystone.Write(old, "score", (*board).score)
	drystone.Write(now, "score", (*board).score)
	now.Upgrade(2, nil)
	finds(t, func() {
		Upgrade(t, old, now, func(b *board) error {
			if b.N != len(b.Scores) {
				return errors.New("the players are not counted")
			}
			return nil
		})
	}, "after the upgrade: the players are not counted")
}

func TestTimerThatIsDueExactlyNow(t *testing.T) {
	app := drystone.New[queue]("queue")
	drystone.Write(app, "open", func(q *queue, ctx *drystone.Context, _ int) (int, error) {
		q.Ends = ctx.Now.Add(24 * time.Hour)
		return 0, nil
	})
	app.Timer(func(q *queue, ctx *drystone.Context) time.Duration {
		if ctx.Now.After(q.Ends) {
			q.Ends = time.Time{}
			return 0
		}
		return q.Ends.Sub(ctx.Now)
	})
	finds(t, func() { Check(t, app) }, "It must treat a deadline that equals")
}
