package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// The page lists, shows and deletes each type of Redis, in the chosen database alone.
func TestRedisTypes(t *testing.T) {
	t.Parallel()
	n := proc.Start(t, proc.Options{Nodes: 1, RESP: true}).WaitLeader()
	port := must(respclient.Dial(n.RESP, 5*maxWait))(t)
	defer port.Close()
	do := func(command string) string {
		reply := must(port.Do(strings.Fields(command)...))(t)
		if reply.ErrorCode() != "" {
			t.Fatal(command, reply)
		}
		return reply.Text
	}
	for _, command := range []string{
		"HSET job state kept", "SELECT 3", "HSET job state <b>new</b>", "EXPIRE job 7300", "SADD .. \xff",
		"XADD events 5-1 job 7 state done", "RPUSH waiting first", "SET text hello",
	} {
		do(command)
	}
	for i := range 21 {
		do(fmt.Sprintf("ZADD due %d.5 m%d", i, i))
	}
	p := open(t, n.URL()+"/#data", 1440, 700)
	cells := func(table, want string) {
		t.Helper()
		p.wait(want, fmt.Sprintf(`[...document.querySelectorAll(%q)].map((e) => e.innerText.trim())
			.join("|") === %q`, table+" td", want))
	}
	p.press(".choice", "All types")
	cells(".objects", "job|hash|1|")
	p.press(".others", "Database 3")
	cells(".objects", "..|set|1||due|sorted set|21||events|stream|1||job|hash|1|2\u00a0h|"+
		"text|string|5\u00a0B||waiting|list|1|")
	for i, c := range [][3]string{
		{"due", "sorted set", "m20|20.5"}, {"job", "hash", "state|<b>new</b>"}, {"..", "set", `\xff`},
		{"events", "stream", "5-1|job=7, state=done"}, {"text", "string", "hello"},
		{"waiting", "list", "0|first"},
	} {
		if p.press(".objects", c[0]); i == 0 {
			p.press(".detail", "Next")
		}
		if cells(".detail", c[2]); i == 0 {
			p.picture("objects.png", "")
			p.everyLook("a sorted set")
		}
		p.press(".detail", "Delete")
		p.press("#question", "Delete the "+c[1])
		p.wait("a shorter list",
			fmt.Sprint(`document.querySelectorAll(".objects .open").length === `, 5-i))
	}
	if p.says("There are no names in database 3."); do("DBSIZE") != "0" {
		t.Error("database 3 is not empty")
	}
	p.run(`Object.assign(document.querySelector("[name=database]"), { value: 0 })
		.dispatchEvent(new Event("change"))`)
	p.press(".objects", "job")
	cells(".detail", "state|kept")
}
