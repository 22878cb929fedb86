package storeload

import (
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// In a run with Config.IdleWorkers, these replace the shares of the writes on the awaited stack.
// Clients push while it is empty, and drain it otherwise, so that reserves usually sleep on it.
var (
	sharesWhileEmpty  = map[string]int{"pop": 0, "reserve": 90, "push": 200, "txn": 70, "pause": 6}
	sharesWhileFilled = map[string]int{
		"reserve": 100, "reserveMany": 100, "push": 0, "txn": 0, "ack": 200, "resume": 40,
	}
)

// idleWorkerShares returns the shares that differ for the writes on a stack, or nil.
func (s *Store) idleWorkerShares(stack int) map[string]int {
	switch {
	case !s.IdleWorkers || stack != s.Stacks:
		return nil
	case s.Model.Stack(s.log.Index, s.Names[stack]).Size() == 0:
		return sharesWhileEmpty
	}
	return sharesWhileFilled
}

// drawPushTxn draws a transaction that pushes to a stack. Its condition, if any, may not hold.
func (s *Store) drawPushTxn(stack string) []byte {
	var txn native.Txn
	if s.Below(3) == 0 {
		txn.If = []native.Condition{
			{Of: keyspace.Key, Name: nameFor("key", stack), Is: native.Exists},
		}
	}
	for _, do := range []string{pick(s, "ack", "push", "size"), "push"} {
		encoded := s.encode(native.Operations.Named(do), stack)
		txn.Then = append(txn.Then, native.Step{Do: do, Encoded: encoded})
	}
	return native.EncodeCommand(nil, txn)
}

func (*Store) Feeds(command []byte) []string {
	if o := store.WriteOf(command); o != nil && o.Feeds != nil {
		return o.Feeds(command)
	}
	return nil
}

func (*Store) IsTransaction(command []byte) bool {
	return store.WriteOf(command) == native.Operations.Of(native.Txn{})
}

func (*Store) Redelivers(command []byte) bool {
	decoded, _ := native.DecodeCommand(command)
	switch c := decoded.(type) {
	case native.Reserve:
		return c.MaxDeliveries != 1
	case native.ReserveMany:
		return c.Each.MaxDeliveries != 1
	}
	return false
}
