package statemachine_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// withTraits is a journal with other traits.
type withTraits struct {
	*journal
	traits statemachine.Traits
}

func (w withTraits) Traits() statemachine.Traits { return w.traits }

// Half of a feature is refused at once, and not when the missing function is first needed.
func TestTraitsMustBeComplete(t *testing.T) {
	j := &journal{}
	for want, traits := range map[string]statemachine.Traits{
		"Compared needs Hash":     {Hashing: statemachine.Hashing{Compared: true}},
		"Due and Expire":          {Expiry: statemachine.Expiry{Expire: j.Expire}},
		"UsesWallClock needs Due": {Expiry: statemachine.Expiry{UsesWallClock: true}},
		"needs WithheldReply":     {Metering: statemachine.Metering{MayRunLong: j.MustWait}},
		"Bytes and ExemptByKind":  {Quota: statemachine.Quota{Bytes: func(uint64) uint64 { return 0 }}},
	} {
		t.Run(want, func(t *testing.T) {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("New panics with %s", got)
				}
			}()
			statemachine.New(withTraits{j, traits}, statemachine.Options{})
		})
	}
}
