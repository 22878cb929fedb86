package client_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// fanInModel is what the manual promises of one name.
type fanInModel struct {
	missing  map[string]bool
	age      int  // in days since EnqueueWhen
	hasHead  bool // another EnqueueWhen is a duplicate
	isWaited bool
}

// Random calls, arrivals and jumps of the clock, with lost replies. After each, the numbers of
// enqueued jobs and of dead letters must be the model's.
func TestFanInModel(t *testing.T) {
	for seed := range slow.Rounds(3, 20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withPipeRig(t, func(r *pipeRig) { checkFanInModel(r, rand.New(rand.NewPCG(uint64(seed), 0))) })
		})
	}
}

func checkFanInModel(r *pipeRig, random *rand.Rand) {
	r.loseReplies()
	mail, members := r.queue("mail"), r.queue("members")
	models := map[string]*fanInModel{"x": {}, "y": {}}
	pickName := func() string { return []string{"x", "y"}[random.IntN(2)] }
	dead := 0
	for range 60 {
		name, released := pickName(), 0
		switch m := models[name]; random.IntN(6) {
		case 0, 1:
			parts := pipeNames(1 + random.IntN(4))
			if r.when(mail, name, parts...).Duplicate != m.hasHead {
				r.Fatalf("EnqueueWhen of %s contradicts %+v", name, m)
			}
			if !m.hasHead {
				*m = fanInModel{missing: map[string]bool{}, hasHead: true, isWaited: true}
				for _, part := range parts {
					m.missing[part] = true
				}
			}
		case 2:
			if abandoned, err := mail.Abandon(r.Context(), name); err != nil || abandoned != m.isWaited {
				r.Fatalf("Abandon of %s contradicts %+v: %v", name, m, err)
			}
			if m.isWaited {
				*m = fanInModel{}
			}
		case 3:
			r.skip(4 * pipeDay)
			for _, m := range models {
				m.age += 4
				m.hasHead = m.hasHead && m.age < 14
				if m.isWaited && m.age >= 7 {
					m.isWaited = false
					dead++
				}
			}
		default:
			for range random.IntN(7) {
				name, part := pickName(), fmt.Sprint(random.IntN(4))
				_, err := members.Enqueue(r.Context(), name+" "+part, client.EnqueueOptions{})
				r.check(err)
				m := models[name]
				delete(m.missing, part)
				if m.isWaited && len(m.missing) == 0 {
					m.isWaited = false
					released++
				}
			}
			o := client.WorkOptions{Concurrency: 1 + random.IntN(6)}
			r.drain(members, o, func(v string, j *client.Job) error {
				name, part, _ := strings.Cut(v, " ")
				return mail.Arrive(j, name, part)
			})
		}
		r.expectSize("mail", released)
		r.expectSize("mail.dead", dead)
		r.expectSize("members.dead", 0)
		r.drain(mail, client.WorkOptions{}, func(name string, _ *client.Job) error {
			_, _, err := mail.CancelAndFree(r.Context(), name)
			return err
		})
		for name, m := range models {
			if m.isWaited {
				r.expectHistory(mail, name, fmt.Sprint("pending ", slices.Sorted(maps.Keys(m.missing)), " 0"))
			}
		}
	}
	r.skip(15 * pipeDay)
	r.expectNoKeys()
}
