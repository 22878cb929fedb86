package drystonetest_test

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/drystonetest"
)

// followGuests is a program's own loop. "+NAME" adds a guest and "-NAME" removes one. The reply is
// the list of guests.
func followGuests(commands *drystone.Log) (err error) {
	guests := map[string]bool{}
	for e := range commands.Committed() {
		switch {
		case e.Restore != nil:
			clear(guests)
			err = json.NewDecoder(e.Restore).Decode(&guests)
		case e.Save != nil:
			err = json.NewEncoder(e.Save).Encode(guests)
		default:
			if name, arrives := strings.CutPrefix(string(e.Command), "+"); arrives {
				guests[name] = true
			} else {
				delete(guests, strings.TrimPrefix(name, "-"))
			}
			e.Reply([]byte(strings.Join(slices.Sorted(maps.Keys(guests)), ",")))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkGuests would fail if the loop did not sort the names, or did not clear them at a Restore.
func checkGuests(t *testing.T) {
	drystonetest.CheckLoop(t, func(c *drystonetest.Copy) {
		if err := followGuests(c.OpenLog()); err != nil {
			t.Error(err)
		}
	}, "+anna", "+ben", "-anna", "+cleo")
}

// CheckLoop belongs in a test. In your own package, name the function checkGuests TestGuests, and
// go test runs it. Here it runs as a program.
func ExampleCheckLoop() {
	tests := []testing.InternalTest{{Name: "TestGuests", F: checkGuests}}
	testing.Main(regexp.MatchString, tests, nil, nil)
}
