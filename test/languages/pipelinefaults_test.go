package languages

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const (
	chargeStack  = shopPrefix + "charge"
	invoiceStack = shopPrefix + "invoice"
	stockStack   = shopPrefix + "stock"
	mailStack    = shopPrefix + "mail"
)

// orderStacks are the steps of an order. The invoice and the stock run side by side.
var orderStacks = []string{chargeStack, invoiceStack, stockStack, mailStack}

// ordeal is one run of the workers of all languages, on the same queues, through faults.
type ordeal struct {
	name      string
	run       func(*nemesis)
	isAtQuota bool // Each fault hits jobs that wait for space.
	isLimited bool // The workers' token has a prefix.
}

var ordeals = []ordeal{
	{name: "orders", run: runOrders},
	{name: "fan-in", run: runLargeFanIn},
	{name: "quota", run: runOrders, isAtQuota: true},
	{name: "prefix", run: runOrders, isLimited: true},
}

// ordealSize is the length of an ordeal.
type ordealSize struct {
	cycles int // how often each fault hits the orders
	orders int // how many jobs wait at the gate of each fault
	parts  int // of the large fan-in
	// These are the Keep of an order's mail and of the large fan-in, and half the TTL of their keys.
	keep, largeKeep time.Duration
	awaitsExpiry    bool
}

// Each step of a pipeline is committed once, no mail is early or lost, and every key will expire.
func TestPipelineFaults(t *testing.T) {
	t.Parallel()
	runOrdeals(t, ordealSize{
		cycles: 1, orders: 20, parts: slow.Rounds(300, 2000), keep: time.Hour, largeKeep: time.Hour,
	})
}

// Each fault hits each step, the fan-in has 10,000 parts, and the test waits until no key is left.
func TestPipelineFaultsAtLength(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	runOrdeals(t, ordealSize{
		cycles: len(orderStacks), orders: 50, parts: 10_000, keep: 2 * time.Minute,
		largeKeep: 5 * time.Minute, awaitsExpiry: true,
	})
}

func runOrdeals(t *testing.T, size ordealSize) {
	for _, o := range ordeals {
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()
			flags := []string{"--election", proc.DefaultElection}
			n := &nemesis{
				shop: startShop(t, proc.Options{Flags: flags}, o.isLimited), ordeal: o, ordealSize: size,
			}
			n.lease = 2 * time.Second
			n.history = size.keep
			for _, l := range languages {
				n.current = append(n.current, n.startWorker(l, orderStacks...))
			}
			o.run(n)
			n.checkKeys()
		})
	}
}

// nemesis injects faults while the workers hold jobs.
type nemesis struct {
	*shop
	ordeal
	ordealSize

	current     []*worker    // the process of each language
	hits        [][]delivery // for each fault of a worker, the runs that it has interrupted
	leaderKills int

	gate  gate            // of the current fault
	gated map[string]bool // the IDs of the scripts that wait at it
}

// fault interrupts the held jobs of a stack. It calls release, which lets them finish.
type fault func(stack string, release func())

// faults returns each fault once.
func (n *nemesis) faults() []fault {
	var all []fault
	for i := range languages {
		all = append(all,
			func(stack string, release func()) { n.kill(i, stack, release) },
			func(stack string, release func()) { n.freeze(i, stack, release) })
	}
	return append(all, n.killLeader, n.killLeaderAmidAcks)
}

// inject enqueues jobs, some of whose steps wait at a gate, and injects a fault once every worker
// holds such a step. There must be more of them than the workers can hold. At the quota, the steps
// first finish, and their acks wait for space.
func (n *nemesis) inject(f fault, stack string, enqueue func()) {
	n.gate = newGate(n.t)
	n.gated = map[string]bool{}
	enqueue()
	for i, w := range n.current {
		n.await(languages[i].name+" holds jobs", func() bool { return len(n.gatedRuns(w, "holds")) > 0 })
	}
	if !n.isAtQuota {
		f(stack, n.gate.open)
		return
	}
	restore := n.exceedQuota()
	n.gate.open()
	for i, w := range n.current {
		n.await(languages[i].name+" waits for space", func() bool {
			return strings.Contains(w.log(), "until there is space") && len(n.stuckRuns(w, stack)) > 0
		})
	}
	f(stack, restore)
}

// hold returns the call with which a script waits for the next fault.
func (n *nemesis) hold(id string) call {
	n.gated[id] = true
	return n.gate.hold()
}

// gatedRuns returns the runs of the current gate's scripts for which a worker has printed an event.
func (n *nemesis) gatedRuns(w *worker, event string) []delivery {
	return slices.DeleteFunc(w.deliveries(event), func(d delivery) bool { return !n.gated[d.id] })
}

// stuckRuns returns the runs of a worker that cannot be committed before the fault releases them.
func (n *nemesis) stuckRuns(w *worker, stack string) []delivery {
	if n.isAtQuota {
		return n.keepLeased(n.gatedRuns(w, "ended"), stack)
	}
	return n.gatedRuns(w, "holds")
}

// keepLeased returns the runs that still have their leases.
func (n *nemesis) keepLeased(runs []delivery, stack string) []delivery {
	list, err := n.admin.Leases(n.t.Context(), stack, client.LeasesOptions{Limit: 1000})
	must(n.t, err)
	return slices.DeleteFunc(slices.Clone(runs), func(d delivery) bool {
		return !slices.ContainsFunc(list.Leases, func(l client.Lease) bool { return l.ID == d.lease })
	})
}

// interrupt ends or stops a worker, and waits until its stuck runs have lost their leases.
func (n *nemesis) interrupt(w *worker, stack string, stop func()) (stuck []delivery) {
	n.await("the victim has jobs", func() bool {
		stuck = n.stuckRuns(w, stack)
		return len(stuck) > 0
	})
	stop()
	n.await("the victim's leases expire", func() bool { return len(n.keepLeased(stuck, stack)) == 0 })
	n.hits = append(n.hits, stuck)
	return stuck
}

func (n *nemesis) kill(victim int, stack string, release func()) {
	w := n.current[victim]
	n.interrupt(w, stack, func() { n.killWorker(w) })
	n.current[victim] = n.startWorker(languages[victim], orderStacks...)
	release()
}

// freeze lets a worker finish its jobs after their leases, and so send acks that must be refused.
func (n *nemesis) freeze(victim int, stack string, release func()) {
	w := n.current[victim]
	held := n.interrupt(w, stack, func() { must(n.t, w.command.Process.Signal(syscall.SIGSTOP)) })
	release()
	must(n.t, w.command.Process.Signal(syscall.SIGCONT))
	for _, d := range held {
		w.awaitLog(fmt.Sprintf("ended %s %d.", d.id, d.lease))
	}
}

// killLeader lets the held jobs finish during an election.
func (n *nemesis) killLeader(_ string, release func()) {
	leader := n.cluster.WaitLeader()
	leader.Kill()
	release()
	n.restart(leader)
}

// killLeaderAmidAcks kills the leader while it is likely to have acks that it has not answered.
func (n *nemesis) killLeaderAmidAcks(_ string, release func()) {
	leader := n.cluster.WaitLeader()
	release()
	time.Sleep(5*time.Millisecond + rand.N(25*time.Millisecond))
	leader.Kill()
	n.restart(leader)
}

func (n *nemesis) restart(killed *proc.Node) {
	n.leaderKills++
	n.cluster.WaitLeader()
	killed.Start()
	n.cluster.WaitReady()
}

// newOrder returns the first job of an order, whose step in the stack held waits at a gate.
func (n *nemesis) newOrder(name, held string) script {
	step := func(stack string, calls ...call) script {
		size := 0
		if stack == held && n.isAtQuota {
			size = beyondReserve
		}
		calls = append(calls, setResult(size), report())
		if stack == held {
			calls = append(calls, n.hold(stepID(name, stack)))
		}
		return newScript(stepID(name, stack), calls...)
	}
	mail := step(mailStack, readResult(invoiceStack, name), readResult(stockStack, name))
	named := pushOptions{Unique: name}
	kept := pushOptions{Unique: name, KeepMs: n.keep.Milliseconds()}
	return step(chargeStack,
		enqueueWhen(mailStack, []string{"invoice", "stock"}, mail, kept),
		enqueueOnAck(invoiceStack, step(invoiceStack, arrive(mailStack, name, "invoice")), named),
		enqueueOnAck(stockStack, step(stockStack, arrive(mailStack, name, "stock")), named))
}

func stepID(order, stack string) string { return order + ":" + stack }

// runOrders runs a charge, then an invoice and the stock, and then a mail that reads both results.
func runOrders(n *nemesis) {
	var orders, ids []string
	faults := n.faults()
	for round, f := range slices.Repeat(faults, n.cycles) {
		held := orderStacks[(round/len(faults)+round%len(faults))%len(orderStacks)]
		n.inject(f, held, func() {
			var charges []script
			for range n.orders {
				orders = append(orders, fmt.Sprint("order-", len(orders)))
				charges = append(charges, n.newOrder(orders[len(orders)-1], held))
			}
			n.push(chargeStack, charges...)
		})
	}
	for _, order := range orders {
		for _, stack := range orderStacks {
			ids = append(ids, stepID(order, stack))
		}
	}
	ledger, positions := n.checkLedger(ids)
	for _, order := range orders {
		charge := positions[stepID(order, chargeStack)]
		invoice := positions[stepID(order, invoiceStack)]
		stock := positions[stepID(order, stockStack)]
		mail := positions[stepID(order, mailStack)]
		if charge > min(invoice, stock) || mail < max(invoice, stock) {
			n.t.Errorf("the steps of %s have the positions %v", order, []int{charge, invoice, stock, mail})
		}
		want := fmt.Sprintf(`["%d","%d"]`, ledger[invoice].Lease, ledger[stock].Lease)
		if got := ledger[mail].formatAnswers(); got != want {
			n.t.Errorf("the mail of %s has read the results %s, want %s", order, got, want)
		}
	}
}

// runLargeFanIn holds back the last part, for which parts that arrive twice must not make up.
func runLargeFanIn(n *nemesis) {
	n.keep = n.largeKeep
	var parts []string
	for i := range n.parts {
		parts = append(parts, fmt.Sprint("row-", i))
	}
	kept := pushOptions{Unique: "sum", KeepMs: n.keep.Milliseconds()}
	sum := newScript("sum", report())
	n.push(chargeStack, newScript("begin", enqueueWhen(mailStack, parts, sum, kept), report()))
	n.awaitIdle(chargeStack)

	ids := []string{"begin", "sum"}
	member := func(id, part string, more ...call) script {
		ids = append(ids, id)
		return newScript(id, append(more, arrive(mailStack, "sum", part), report())...)
	}
	early, last := parts[:len(parts)-1], parts[len(parts)-1]
	faults := n.faults()
	for round, f := range faults {
		n.inject(f, stockStack, func() {
			var gated, free []script
			for _, part := range early[len(early)*round/len(faults) : len(early)*(round+1)/len(faults)] {
				if len(gated) < n.orders {
					gated = append(gated, member(part, part, n.hold(part)))
				} else {
					free = append(free, member(part, part))
				}
			}
			// The fault also meets the arrivals of these jobs, which no gate holds.
			free = append(free, member(fmt.Sprint("again-", round), gated[0].ID))
			n.push(chargeStack, free[:len(free)/2]...)
			n.push(invoiceStack, free[len(free)/2:]...)
			n.push(stockStack, gated...)
		})
	}
	n.awaitIdle(orderStacks...)
	n.wantJobs(ledgerStack, len(ids)-1) // all but the sum
	n.push(stockStack, member(last, last))
	ledger, _ := n.checkLedger(ids)
	if got := ledger[len(ledger)-1].ID; got != "sum" {
		n.t.Errorf("the last commit is that of %s, want that of the sum", got)
	}
}

// checkLedger waits for all jobs, and checks that exactly the scripts with the given IDs were
// committed, once each, and by no run that has lost its lease. It returns the position of each ID.
func (n *nemesis) checkLedger(ids []string) (ledger []receipt, positions map[string]int) {
	n.awaitIdle(orderStacks...)
	for _, stack := range orderStacks {
		n.wantJobs(stack+".dead", 0) // This includes the alarms.
	}
	ledger = readStack[receipt](n.shop, ledgerStack)
	positions = map[string]int{}
	byLanguage := map[string]int{}
	for position, r := range ledger {
		if _, isDouble := positions[r.ID]; isDouble {
			n.t.Errorf("%s is committed twice", r.ID)
		}
		positions[r.ID] = position
		byLanguage[r.Language]++
	}
	for _, id := range ids {
		if _, isCommitted := positions[id]; !isCommitted {
			n.t.Fatalf("%s is not committed", id)
		}
	}
	if len(ledger) != len(ids) || len(byLanguage) != len(languages) {
		n.t.Errorf("the commits are %v, want %d, and some in each language", byLanguage, len(ids))
	}
	interrupted := slices.Concat(n.hits...)
	for _, d := range interrupted {
		if ledger[positions[d.id]].Lease == d.lease {
			n.t.Errorf("%s is committed under the lease %d, which had expired", d.id, d.lease)
		}
	}
	n.t.Logf("%d steps were committed: %v; %d kills and freezes of workers have "+
		"interrupted %d runs; %d leaders were killed", len(ledger), byLanguage, len(n.hits),
		len(interrupted), n.leaderKills)
	return ledger, positions
}

// checkKeys checks that only heads and records are left, and that they expire.
func (n *nemesis) checkKeys() {
	keys := n.keys()
	for _, key := range keys {
		if _, name, _ := strings.Cut(key, ".when/"); strings.Contains(name, "/") {
			n.t.Errorf("the counter or marker %s is left", key)
		}
	}
	if n.awaitsExpiry {
		n.awaitNoKeys(2 * n.keep)
		n.t.Logf("the last %d keys have expired", len(keys))
		return
	}
	for _, key := range keys {
		stored, err := n.admin.Get(n.t.Context(), key, client.ReadOptions{})
		must(n.t, err)
		// A worker copies the TTL of a head some time after it has read it.
		if stored.ExpiresIn <= 0 || stored.ExpiresIn > 2*n.keep+proc.Timeout {
			n.t.Errorf("the key %s expires in %v, want at most %v", key, stored.ExpiresIn, 2*n.keep)
		}
	}
}
