package redisclients

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/proof/respclient"
)

// twins is a connection to a node, and one to redis-server that must end up in the same state.
type twins struct {
	failureCase
	node, redis *respclient.Conn
	history     []string // the commands, with the node's replies
	codes       []string // of the node's errors
	inOutage    bool
	mayClose    bool
	loggedOut   bool // by RESET, which leaves a redis-server without a password usable

	nodeState, redisState string // after the failure
}

// probe shows the state of a connection: its name, its protocol, whether MULTI is open or aborted,
// and whether a name is watched.
const probe = "CLIENT GETNAME; MULTI; SET probe 1; EXEC; CLIENT GETNAME"

// readStates probes both connections, and closes them.
func (c *twins) readStates() {
	if c.loggedOut {
		c.node.Do("AUTH", "secret") // if that fails, so does the probe
	}
	c.nodeState = stateOf(c.node)
	c.redisState = stateOf(c.redis)
	c.close()
}

func (c *twins) close() {
	c.node.Close()
	c.redis.Close()
}

// popsOrBlocks matches a word of the commands whose connection is closed in an outage.
var popsOrBlocks = regexp.MustCompile(`^(B?(.M?POP|ZPOPM..)|BRPOPLPUSH|BLMOVE|BLOCK)$`)

// send sends a command to the node, and its counterpart to redis-server.
func (c *twins) send(command []string) {
	reply, err := c.node.Do(command...)
	c.history = append(c.history, fmt.Sprintf("%.20s: %.60s", command, reply))
	code := reply.ErrorCode()
	if err != nil {
		c.mayClose = c.mayClose || c.inOutage && slices.ContainsFunc(command, popsOrBlocks.MatchString)
		return
	} else if code != "" {
		c.codes = append(c.codes, code)
	}
	refused := slices.Contains(strings.Fields("NOPERM NOAUTH TRYAGAIN CLUSTERDOWN UNKNOWN"), code)
	// The node ends a connection that is refused again.
	c.mayClose = c.mayClose || refused && code != "NOPERM" && len(c.codes) > 1
	if command[0] == "ONCE" && len(command) > 2 {
		refused, command = refused || code != "" && command[2] != "EXEC", command[2:]
	}
	switch name := command[0]; {
	case name == "RESET" && code == "":
		c.loggedOut = must(c.node.Do("AUTH", "secret")).Kind == '-' // the token may be revoked
	case name == "CLUSTER" && code == "": // the node queues it with any arguments, to refuse it later
		command = []string{"CLUSTER", "INFO"}
	case name == "EXEC" && (refused || strings.Contains(reply.Text, "NOAUTH")):
		command = []string{"EXEC", "refused"}
	case refused, name == "DECIDE" && code != "", strings.Contains(reply.Text, "not allowed inside a"):
		command = []string{"REFUSED"} // redis-server treats every command that it refuses alike
	case name == "SENTINEL" && code == "":
		command = []string{"PING"}
	case strings.HasSuffix(name, "SUBSCRIBE") && code == "": // it has a reply for each argument
		must(0, c.redis.Send(command))
		must(c.redis.Receive())
		for range len(command) - 2 {
			c.node.Receive() // if that fails, so does the probe
			must(c.redis.Receive())
		}
		return
	case name == "DECIDE":
		command = []string{"GET", "decision"}
	}
	c.redis.Do(command...) // it fails after QUIT
}

// stateOf returns the replies to the probe, without the texts of errors and the results of EXEC.
func stateOf(c *respclient.Conn) (state string) {
	for command := range strings.SplitSeq(probe, "; ") {
		switch reply, err := c.Do(strings.Fields(command)...); {
		case err != nil:
			return "closed"
		case reply.Kind == '-':
			state += "-" + reply.ErrorCode() + " "
		case len(reply.Elements) > 0:
			state += fmt.Sprintf("*%d ", len(reply.Elements))
		default:
			state += reply.String() + " "
		}
	}
	return state
}
