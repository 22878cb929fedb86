//go:build linux

package outbox

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/outbox"
)

func TestRowSecurity(t *testing.T) {
	t.Parallel()
	server := startPostgres(t)
	f := newFixture(t, server.DB)
	f.exec(`CREATE ROLE relays; CREATE ROLE relay LOGIN IN ROLE relays; CREATE ROLE other`)
	relay := f.Relay
	relay.DB = open(t, strings.Replace(server.url, "test@", "relay@", 1))
	prepare := func(statements string) {
		f.exec(`DROP TABLE IF EXISTS outbox; ALTER ROLE relay NOBYPASSRLS`)
		f.exec(outbox.Schema)
		f.exec(`GRANT SELECT, UPDATE, DELETE ON outbox TO relay;
			ALTER TABLE outbox ENABLE ROW LEVEL SECURITY;` + statements)
		f.add("mails", "job")
		f.add("bills", "job")
	}

	const (
		all       = "SELECT, UPDATE, DELETE"
		allow     = `CREATE POLICY a ON outbox USING (true);`
		canSelect = `CREATE POLICY s ON outbox FOR SELECT USING (true);`
		canUpdate = `CREATE POLICY u ON outbox FOR UPDATE USING (true);`
		canDelete = `CREATE POLICY d ON outbox FOR DELETE USING (true);`
		own       = `ALTER TABLE outbox OWNER TO relay;`
	)
	for _, c := range []struct {
		statements string
		moved      int
		restricted string
	}{
		{``, 0, all},
		{`CREATE POLICY p ON outbox TO other USING (true)`, 0, all},
		{`CREATE POLICY p ON outbox WITH CHECK (true)`, 0, all},
		{`CREATE POLICY p ON outbox USING (stack = 'mails')`, 1, all},
		{allow + `CREATE POLICY p ON outbox AS RESTRICTIVE USING (stack = 'mails')`, 1, all},
		{own + `ALTER TABLE outbox FORCE ROW LEVEL SECURITY`, 0, all},
		{canSelect + canDelete, 0, "UPDATE"},
		{canSelect + canUpdate, 2, "DELETE"},
		{canSelect + canUpdate + canDelete, 2, ""},
		{allow, 2, ""},
		{allow + `CREATE POLICY p ON outbox USING (stack = 'mails')`, 2, ""},
		{allow + `CREATE POLICY p ON outbox AS RESTRICTIVE WITH CHECK (stack <> '')`, 2, ""},
		{allow + `CREATE POLICY p ON outbox AS RESTRICTIVE TO other USING (false)`, 2, ""},
		{`CREATE POLICY p ON outbox TO relays USING (true)`, 2, ""},
		{`ALTER ROLE relay BYPASSRLS`, 2, ""},
		{own, 2, ""},
	} {
		prepare(c.statements)
		moved, err := relay.Move(t.Context())
		want := "row-level security may hide rows of the table outbox from the role relay in " +
			c.restricted + ", and"
		if moved != c.moved || (err == nil) != (c.restricted == "") ||
			err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("after %q, the relay moves %d jobs with the error %v", c.statements, moved, err)
		}
	}

	prepare(``)
	ctx, cancel := context.WithCancel(t.Context())
	log := &cancelOnWrite{cancel: cancel}
	relay.Logger = slog.New(slog.NewTextHandler(log, nil))
	if !t.Failed() { // without a report, Run would not return
		relay.Run(ctx)
	}
	if !strings.Contains(log.String(), "row-level security") {
		t.Errorf("the log is %q", log.String())
	}
}
