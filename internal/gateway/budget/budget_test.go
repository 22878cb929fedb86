package budget

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// grow starts a Wait, and returns a function that reports whether it has been granted.
func grow(t *testing.T, c *Claim, total int64) (granted func() bool) {
	done := make(chan error, 1)
	go func() { done <- c.Wait(t.Context(), total) }()
	synctest.Wait()
	return func() bool {
		synctest.Wait()
		return len(done) > 0
	}
}

func holding(b *Budget, bytes int64) *Claim {
	c := b.Claim()
	c.Set(bytes)
	return &c
}

func TestClaimsWaitInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(1600)
		hog := holding(b, 1550)
		first, second := grow(t, holding(b, 0), 100), grow(t, holding(b, 0), 10)
		if first() || second() {
			t.Fatal("a claim was granted beyond the budget, or passed an older claim")
		}
		hog.Set(1500)
		if !first() || second() {
			t.Fatal("100 free bytes did not go to the oldest claim alone")
		}
		hog.Release()
		if used, waiting := b.Usage(); !second() || used != 110 || waiting != 0 {
			t.Fatalf("%d bytes are used, and %d claims wait", used, waiting)
		}
	})
}

func TestLargeClaimsLeaveRoomForSmallClaims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(1600)
		hog := holding(b, 1100)
		large, small := grow(t, holding(b, 0), 200), grow(t, holding(b, 0), 100)
		if large() || !small() {
			t.Fatal("the last quarter went to a large claim, or a small claim waited behind it")
		}
		if hog.Release(); !large() {
			t.Fatal("the large claim still waits")
		}
	})
}

func TestClaimsThatWaitForEachOtherTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(1600)
		older, newer := holding(b, 800), holding(b, 800)
		first, second := grow(t, older, 2000), grow(t, newer, 2000)
		if !first() || second() {
			t.Fatal("the oldest claim must overdraw, and no other")
		}
		if again := grow(t, older, 3000); !again() || second() {
			t.Fatal("a claim that waits again must keep its place")
		}
		if older.Release(); !second() {
			t.Fatal("the second claim still waits")
		}
	})
}

func TestSmallClaimsDoNotStarveALargeClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(1600)
		holding(b, 100)
		running := holding(b, 0)
		first, second := grow(t, running, 2000), grow(t, holding(b, 0), 2000)
		if !first() || second() {
			t.Fatal("one large claim must run beside small ones, and no other")
		}
		if running.Release(); !second() {
			t.Fatal("the second claim still waits")
		}
	})
}

func TestClaimThatGivesUpLetsTheNextOnePass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(1600)
		holding(b, 1550)
		ctx, giveUp := context.WithCancel(t.Context())
		go holding(b, 0).Wait(ctx, 100)
		synctest.Wait()
		next := grow(t, holding(b, 0), 10)
		giveUp()
		if !next() {
			t.Fatal("a claim that fits still waits")
		}
	})
}

// Waiting claims release nothing, so the oldest one overdraws if they hold all that is used. A
// large claim that waits does not count as the one that may always run.
func TestWaitingClaimsDoNotBlockEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(1600)
		var claims []*Claim
		for range 20 {
			claims = append(claims, holding(b, 80))
		}
		first := grow(t, claims[0], 100)
		for _, c := range claims[1:] {
			if first() {
				t.Fatal("a claim overdraws while another may still release its bytes")
			}
			grow(t, c, 100)
		}
		if !first() {
			t.Fatal("all claims wait for each other")
		}

		b = New(1600)
		holding(b, 100)
		if large := grow(t, holding(b, 1000), 2000); !large() {
			t.Fatal("a large claim waits for itself")
		}
	})
}

func TestReleasedClaimLosesItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(1600)
		reused := holding(b, 0)
		grow(t, reused, 100)
		reused.Release()
		hog := holding(b, 1600)
		older, newer := grow(t, holding(b, 0), 100), grow(t, reused, 100)
		hog.Set(1500)
		if !older() || newer() {
			t.Fatal("a released claim has passed an older one")
		}
	})
}

func TestGrowingNeverShrinksOrWaitsForHeldBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(1600)
		holding(b, 1600)
		c := holding(b, 100)
		for _, total := range []int64{100, 50} {
			if !c.Try(total) || !grow(t, c, total)() || c.Bytes() != 100 {
				t.Errorf("a claim of 100 bytes cannot grow to %d, and has %d", total, c.Bytes())
			}
		}
	})
}

func TestWaitWhileMoving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(1600)
		var all sync.WaitGroup
		for range 10 {
			all.Go(func() {
				c := b.Claim()
				defer c.Release()
				if err := c.WaitWhileMoving(t.Context(), 1000, 3*time.Second); err != nil {
					t.Errorf("a claim gave up in a queue that moves: %v", err)
				}
				time.Sleep(2 * time.Second)
			})
		}
		all.Wait()
		holding(b, 1000)
		if holding(b, 0).WaitWhileMoving(t.Context(), 1000, time.Second) == nil {
			t.Error("a claim was granted beyond the budget")
		}
	})
}

func TestTryLeavesHalf(t *testing.T) {
	b := New(1600)
	if c := holding(b, 0); !c.Try(800) || c.Try(801) || holding(b, 0).Try(1) {
		t.Error("Try must take up to half of the budget, and no more")
	}
}

// Claims grow in steps, give up and are released in random order. None is left waiting, the budget
// is overdrawn by one claim at most, and all bytes come back.
func TestRandomClaims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, largest = 1600, 2100
		b := New(size)
		var all sync.WaitGroup
		for seed := range uint64(300) {
			all.Go(func() {
				random, c := rand.New(rand.NewPCG(seed, 0)), b.Claim()
				defer c.Release()
				timeout := []time.Duration{10 * time.Millisecond, time.Hour}[seed%2]
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				for total, steps := int64(0), 3; steps > 0; steps-- {
					total += random.Int64N(largest/3) >> random.IntN(5)
					if err := c.Wait(ctx, total); err != nil {
						if !errors.Is(err, context.DeadlineExceeded) || timeout == time.Hour {
							t.Errorf("claim %d: %v", seed, err)
						}
						return
					}
					if used, _ := b.Usage(); used > size+largest {
						t.Errorf("%d bytes are used", used)
					}
					time.Sleep(time.Duration(random.IntN(5)) * time.Millisecond)
				}
			})
		}
		all.Wait()
		if used, waiting := b.Usage(); used != 0 || waiting != 0 || b.parked != 0 || b.large != 0 {
			t.Errorf("%d bytes are used, %d are parked, and %d claims wait", used, b.parked, waiting)
		}
	})
}

// A claim that is granted as its context ends keeps its bytes. The select in Wait chooses at
// random, so the test repeats it.
func TestClaimGrantedAtTheLastMoment(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 64 {
		c := holding(New(1600), 0)
		if err := c.Wait(ctx, 100); err != nil || c.Bytes() != 100 {
			t.Fatalf("the claim has %d bytes, and the error %v", c.Bytes(), err)
		}
	}
}
