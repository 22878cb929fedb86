package store_test

import (
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/native"
)

func TestFeeds(t *testing.T) {
	step := func(do string, c native.Command) native.Step {
		return native.Step{Do: do, Encoded: native.EncodeCommand(nil, c)}
	}
	push := func(stack string) native.Step {
		return step("push", native.Push{Stack: stack, Values: values("v")})
	}
	for name, c := range map[string]struct {
		command native.Command
		want    []string
	}{
		"push":    {native.Push{Stack: "a"}, []string{"a"}},
		"delayed": {native.Push{Stack: "a", DelayMs: 1}, nil},
		"dated":   {native.Push{Stack: "a", At: 1}, nil},
		"transaction": {native.Txn{
			Then: []native.Step{
				step("ack", native.Ack{Stack: "acked"}), push("a"), push("a"), push("b"),
				step("push", native.Push{Stack: "later", DelayMs: 1}),
				{Do: "push", Encoded: []byte{1}}, {Do: "push"},
			},
			Else: []native.Step{push("otherwise")},
		}, []string{"a", "b"}},
	} {
		command := native.EncodeCommand(nil, c.command)
		if got := store.WriteOf(command).Feeds(command); !slices.Equal(got, c.want) {
			t.Errorf("%s feeds %q, not %q", name, got, c.want)
		}
	}
}

func TestOnlyAReserveThatRedeliversAttemptsEarly(t *testing.T) {
	for limit, want := range map[uint64]bool{0: true, 1: false, 2: true} {
		reserve := native.Reserve{MaxDeliveries: limit}
		for _, c := range []native.Command{reserve, native.ReserveMany{Each: reserve}} {
			command := native.EncodeCommand(nil, c)
			if got := store.WriteOf(command).MayAttemptEarly(command); got != want {
				t.Errorf("a %T with a limit of %d deliveries may attempt early: %t", c, limit, got)
			}
		}
	}
}
