package storeresp

import (
	"context"
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// SELECT never reaches the log: each step is encoded with the database that is selected when it is
// planned.

// database returns the selected database, with the changes that a transaction has queued.
func (c *conn) database() int { return c.labels().database }

// selectDatabase runs SELECT outside a transaction. If an earlier command of the pipeline was
// refused, a change of the database is refused too. The client may resend the pipeline, whose first
// commands must then run in the original database.
func selectDatabase(c *conn, a [][]byte) error {
	database, err := c.checkDatabase(a[1])
	if err != nil {
		return err
	}
	if database != c.database() {
		if c.refusal != nil {
			return c.refusal
		}
		c.show(func(i *clientInfo) { i.database = database })
	}
	c.out.Status("OK")
	return nil
}

// queueSelect plans SELECT in a transaction. The selection outlasts the transaction only if EXEC
// succeeds.
func queueSelect(p *plan, a [][]byte) {
	database, err := p.conn.checkDatabase(a[1])
	if p.Fail(err); err == nil {
		info := *p.conn.labels()
		info.database, p.conn.multi.labels = database, &info
		p.local.Status("OK")
	}
}

// checkDatabase parses the argument of SELECT. It returns an error if that is not the number of a
// database that the cluster has.
func (c *conn) checkDatabase(argument []byte) (int, error) {
	database, err := redis.ParseDatabase(argument)
	if database > 0 && c.lacksDatabases() {
		return 0, errNoDatabases
	}
	return database, err
}

// errNoDatabases refuses SELECT in a cluster that has only database 0. It is not a
// redis.ReplyError, so it aborts a transaction, whose other commands would otherwise run in the
// wrong database.
var errNoDatabases = fmt.Errorf("ERR DB index is out of range: databases other than 0 need "+
	"cluster version %d; upgrade every member, without --hold-upgrades", api.DatabasesSince)

var anyCommand = operation.Description{
	Read: true, Role: operation.Anyone, MinVersion: api.RedisSince,
}

// requireDatabases returns an error unless the cluster version supports databases other than 0.
func (c *conn) requireDatabases() *gateway.Error {
	if c.hasDatabases {
		return nil
	} else if c.refusal != nil {
		return c.refusal
	}
	call := c.server.Gateway.NewCall(gateway.Caller{Principal: c.login.principal})
	defer call.Finish()
	call.SetAnyTimeout(c.defaultPolicy().timeout)
	call.Operation = &anyCommand
	e := call.Precheck(context.Background()) // Precheck waits if the cluster is still forming
	if e == nil {
		e = call.RequireVersion(context.Background(), api.DatabasesSince, "This database")
	}
	c.hasDatabases = e == nil
	return e
}

// lacksDatabases reports whether the cluster is known to have only database 0. It returns false if
// the node cannot determine the cluster version. SELECT then succeeds, and the version is checked
// again at each data command. Failing SELECT would be unsafe, because some clients ignore that
// error and continue in database 0.
func (c *conn) lacksDatabases() bool {
	e := c.requireDatabases()
	return e != nil && e.Code == api.CodeNeedsUpgrade
}

// keyspaceLines returns INFO's lines with the key counts of each non-empty database, from this
// node's local state. It returns nil if the node cannot read its state, or if the client's token
// may not read all keys.
func keyspaceLines(c *conn, s *api.Status) (lines []any) {
	if c.login.principal.Prefix != "" || s.ClusterVersion < api.RedisSince {
		return nil
	}
	var counts dispatch.ReadExec
	for n := range databasesOf(s) {
		counts.Steps = append(counts.Steps, dispatch.EncodeIn(nil, n, redis.Count{}))
	}
	all, _ := c.readIn(0, counts, operation.Monitor, api.Stale)
	for n, encoded := range all.Values {
		if r := storeapi.MustDecode(encoded); r.Size > 0 {
			lines = append(lines, fmt.Sprint("db", n),
				fmt.Sprintf("keys=%d,expires=%d,avg_ttl=0", r.Size, r.Reserved))
		}
	}
	return lines
}

// databasesOf returns the number of databases that a cluster has.
func databasesOf(s *api.Status) int {
	if s.ClusterVersion < api.DatabasesSince {
		return 1
	}
	return operation.Databases
}
