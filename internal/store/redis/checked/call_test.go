package checked_test

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/checked"
	"github.com/drystone-store/drystone/internal/store/redis/redistest"
)

func TestHandlerStaysWithinThePrefixDespiteItsRow(t *testing.T) {
	copySet := func(c *checked.Call, a [][]byte) {
		c.Text(a[0])
		c.ReplyInteger(c.Replace(keyspace.Set, a[2], c.Dict(keyspace.Set, a[1]).From(0)))
	}
	flags := map[string]redis.Flags{"keyless": redis.Writes, "misflagged": redis.Reads}
	s := redistest.NewStore(t)
	s.MustDo(redistest.ScriptOf("call('sadd', 'my/s', 1) call('sadd', 'secret', 1, 2)"))
	x := &s.X
	for command, want := range map[string]string{
		"keyless secret my/s my/t": "-NOPERM", "keyless my/k secret my/t": "-NOPERM",
		"keyless my/k my/s secret": "-NOPERM", "misflagged my/k my/s my/t": "-ERR Write",
		"keyless my/k my/s my/t": ":1",
	} {
		a, before := bytes.Fields([]byte(command)), x.Hash()
		cmd := &redis.Command{Flags: flags[string(a[0])]}
		r := checked.Run(x, &s.Ctx, copySet,
			checked.Request{Command: cmd, Arguments: a[1:], Prefix: "my/"})
		changed := x.Hash() != before
		if !strings.HasPrefix(string(r.Values[0]), want) || changed != (want == ":1") {
			t.Errorf("%s: got %q, want %s; changed: %t", command, r.Values[0], want, changed)
		}
	}
}

// The compiler keeps handlers from the unexported fields of a Call. This test keeps them
// unexported.
func TestHandlersUseOnlyCheckedAccess(t *testing.T) {
	for field := range reflect.TypeFor[checked.Call]().Fields() {
		if field.IsExported() && field.Name != "Parser" {
			t.Errorf("handlers can use Call.%s without a check", field.Name)
		}
	}
}
