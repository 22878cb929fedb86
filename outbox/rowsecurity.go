package outbox

import (
	"context"
	"database/sql"
	"fmt"
	"time"
)

// Row-level security hides rows without an error. Rows that are hidden from SELECT or UPDATE are
// never moved, and rows that are hidden from DELETE are sent again after each lease. The relay
// cannot count the hidden rows, so it reads the policies.

// policyCheckInterval is how often a running relay reads the policies, and so reports them.
const policyCheckInterval = 10 * time.Second

// findRestrictedCommands returns the relay's role, and the commands from which a policy may hide
// rows, or NULL. A command sees all rows if one of its permissive policies has the condition true,
// and none of its restrictive policies has another condition. The role 0 is PUBLIC.
const findRestrictedCommands = `
	WITH policies AS (
		SELECT polcmd::text, polpermissive, pg_get_expr(polqual, polrelid) = 'true' AS is_true
		FROM pg_catalog.pg_policy
		WHERE polrelid = '{table}'::regclass AND EXISTS (
			SELECT FROM unnest(polroles) AS member WHERE member = 0 OR pg_has_role(member, 'USAGE'))
	)
	SELECT quote_ident(current_user), string_agg(name, ', ')
	FROM (VALUES ('r', 'SELECT'), ('w', 'UPDATE'), ('d', 'DELETE')) commands (code, name)
	WHERE NOT EXISTS (SELECT FROM policies WHERE polcmd IN ('*', code) AND polpermissive AND is_true)
		OR EXISTS (SELECT FROM policies WHERE polcmd IN ('*', code) AND NOT (polpermissive OR is_true))`

// checkPolicies returns an error if row-level security may hide rows from the relay. It sends no
// statement unless the last poll has found that row-level security applies.
func (t *table) checkPolicies(ctx context.Context) error {
	if !t.hasRowSecurity || time.Since(t.policiesCheckedAt) < policyCheckInterval {
		return nil
	}
	t.policiesCheckedAt = time.Now()
	ctx, cancel := context.WithTimeout(ctx, t.lease)
	defer cancel()
	var role string
	var commands sql.NullString
	result := t.db.QueryRowContext(ctx, t.text(findRestrictedCommands))
	if err := result.Scan(&role, &commands); err != nil {
		return t.name.explain("cannot check whether row-level security hides rows of the outbox", err)
	}
	if !commands.Valid {
		return nil
	}
	return fmt.Errorf("row-level security may hide rows of the table %s from the role %s in %s, "+
		"and such rows stay in the table; give the role a policy with USING (true) and no "+
		"restrictive policy, or the attribute BYPASSRLS", t.name, role, commands.String)
}
