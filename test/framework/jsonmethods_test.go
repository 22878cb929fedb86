package framework

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// money counts cents in an unexported field, and is encoded as euros.
type money struct{ cents int64 }

func (m *money) MarshalJSONTo(e *jsontext.Encoder) error {
	return jsonv2.MarshalEncode(e, float64(m.cents)/100)
}

func (m *money) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	var euros float64
	err := jsonv2.UnmarshalDecode(d, &euros)
	m.cents = int64(math.Round(euros * 100))
	return err
}

// decodedCents is decoded from euros, but has no method to encode itself.
type decodedCents int64

func (c *decodedCents) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	err := jsonv2.UnmarshalDecode(d, (*int64)(c))
	*c *= 100
	return err
}

func TestJSONMethodsAcrossAnUpgrade(t *testing.T) {
	app := drystone.New[money]("till")
	typed := drystone.Write(app, "typed", func(s *money, _ *drystone.Context, m money) (money, error) {
		s.cents += m.cents
		return *s, nil
	})
	untyped := drystone.Write(app, "untyped", func(s *money, _ *drystone.Context, m money) (any, error) {
		s.cents += m.cents
		return *s, nil
	})
	echo := drystone.Read(app, "echo",
		func(_ *money, _ *drystone.Context, c decodedCents) (decodedCents, error) { return c + 1, nil })

	localcluster.InBubble(t, func(t *testing.T) {
		flags := []string{"--hold-upgrades"}
		c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
			o.Flags = flags
			return app.Start(o)
		})
		c.leader()
		ctx := within(t, 5*time.Minute)
		wantFirstDeposit := func() { // all but the first call are duplicates
			t.Helper()
			for i := range 3 {
				got, err := untyped.Call(ctx, c.node(i).With(client.Once("first")), money{1250})
				if got != 12.5 || err != nil {
					t.Fatalf("node %d returns %v, %v", i, got, err)
				}
			}
		}
		wantFirstDeposit()
		_, err := typed.Call(ctx, c.node(0), money{1})
		if !errors.Is(err, drystone.ErrNeedsUpgrade) || !strings.Contains(err.Error(), "MarshalJSONTo") {
			t.Fatalf("under the hold: %v", err)
		}

		flags = nil
		for _, m := range c.Members {
			c.Stop(m.ID)
			c.Start(m.ID)
			c.leader()
		}
		if got, err := callUntilDone(ctx, c, typed, "second", money{1250}); got.cents != 2500 {
			t.Fatalf("after the upgrade: got %v, %v", got, err)
		}
		wantFirstDeposit()
		var sum json.RawMessage
		if err := c.node(0).Write(ctx, "typed", money{50}, &sum); string(sum) != "25.5" {
			t.Errorf("a call by name returns %s, %v", sum, err)
		}
		for input, code := range map[decodedCents]string{1: "bad_request", 0: "bad_result"} {
			got, err := echo.Call(ctx, c.node(0), input)
			e, _ := errors.AsType[*drystone.Error](err)
			if got != 0 || e == nil || e.Code != code || !strings.Contains(e.Detail, "decodedCents") {
				t.Errorf("the echo of %d is %d, %v", input, got, err)
			}
		}
	})
}
