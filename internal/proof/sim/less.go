package sim

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// What a run leaves out of what its seed decides: --only, --faults, --calm and --clients. All else
// is drawn as before, but goes on differently after a fault that is left out.

// churn is the class of what operators do.
const churn = "churn"

// troubles happen all the time, by chance. Each can be taken out of a plan.
var troubles = map[string]func(*plan){
	"loss":      func(p *plan) { p.loss = 0 },
	"duplicate": func(p *plan) { p.duplicate = 0 },
	"replay":    func(p *plan) { p.replay = 0 },
	"reorder":   func(p *plan) { p.reorder = false },
	"flags":     func(p *plan) { p.mixed = false },
	"skew":      func(p *plan) { p.skew = [hostsMax]int64{} },
}

// Classes are all that --only may name.
func Classes() []string { return append(faultNames[:], churn) }

// Troubles are all that --calm may name, in order.
func Troubles() []string { return slices.Sorted(maps.Keys(troubles)) }

// Has says whether the list of a flag, like kill,power or 3,7-9, names something. It may be all.
func Has(list, name string) bool {
	number, _ := strconv.Atoi(name)
	return list == "all" || slices.ContainsFunc(strings.Split(list, ","), func(item string) bool {
		first, last, isSpan := span(item)
		return item == name || isSpan && first <= number && number <= last
	})
}

// span reads 7 or 7-9.
func span(item string) (first, last int, ok bool) {
	a, b, several := strings.Cut(item, "-")
	if !several {
		b = a
	}
	first, errA := strconv.Atoi(a)
	last, errB := strconv.Atoi(b)
	return first, last, errA == nil && errB == nil && 0 < first && first <= last
}

// clientsMax is how many a run may be asked to have.
const clientsMax = 100

// Check returns what is wrong with the options.
func (o *Options) Check() error {
	err := o.checkLists()
	switch {
	case o.Nodes < 0 || o.Nodes > nodesMax:
		return fmt.Errorf("--nodes must be from 1 to %d, or 0 to let the seed choose", nodesMax)
	case min(int64(o.Duration), int64(min(o.MinOps, o.Clients))) < 0:
		return errors.New("--time, --ops and --clients must not be negative")
	case o.Clients > clientsMax:
		return fmt.Errorf("--clients must be at most %d", clientsMax)
	case err != nil || o.Scenario == "" || o.Scenario == "list":
		return err
	case o.Service:
		return errors.New("a scenario runs the store, so it cannot be combined with --service")
	case o.Nodes > 0 || o.Duration > 0 || o.Only+o.Faults+o.Calm != "" || o.Clients > 0:
		return errors.New("a scenario defines its own cluster and faults, so it cannot be combined " +
			"with --nodes, --time, --clients, --only, --faults or --calm")
	}
	_, err = scenarioNamed(o.Scenario)
	return err
}

// checkLists returns what is wrong with the lists.
func (o *Options) checkLists() error {
	for _, f := range [][3]string{
		{"only", o.Only, strings.Join(Classes(), ",")},
		{"calm", o.Calm, strings.Join(Troubles(), ",")},
		{"faults", o.Faults, ""},
	} {
		flag, list, known := f[0], f[1], f[2]
		for item := range strings.SplitSeq(list, ",") {
			_, _, isSpan := span(item)
			if list != "" && list != "all" && list != "none" && !Has(known, item) &&
				!(isSpan && flag == "faults") {
				if known == "" {
					known = "numbers like 3,7-9"
				}
				return fmt.Errorf("--%s %s: unknown value %q; use none, all, or some of %s", flag, list,
					item, known)
			}
		}
	}
	return nil
}

// takeOut applies what is left out from the beginning.
func (w *world) takeOut() {
	for name, takeOut := range troubles {
		if Has(w.Options.Calm, name) {
			takeOut(&w.plan)
		}
	}
	w.plan.clients = cmp.Or(w.Options.Clients, w.plan.clients)
}

// strikes counts a fault that is about to strike, and says whether it may.
func (w *world) strikes(class string) bool {
	w.Struck++
	return Has(w.Options.Only, class) && Has(w.Options.Faults, strconv.Itoa(w.Struck))
}

// Spans writes numbers as --faults has them.
func Spans(numbers []int) string {
	var parts []string
	for n := 0; len(numbers) > 0; numbers = numbers[n:] {
		part := strconv.Itoa(numbers[0])
		for n = 1; n < len(numbers) && numbers[n] == numbers[0]+n; n++ {
		}
		if n > 1 {
			part = fmt.Sprintf("%s-%d", part, numbers[n-1])
		}
		parts = append(parts, part)
	}
	return List(parts)
}

// List writes names as --only and --calm have them.
func List(names []string) string { return cmp.Or(strings.Join(names, ","), "none") }
