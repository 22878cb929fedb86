//go:build linux

package outbox

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/drystonetest/storetest"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

type fixture struct {
	*testing.T
	Relay
	store *storetest.Store
}

func TestRelay(t *testing.T) {
	t.Parallel()
	db := startPostgres(t).DB
	for name, test := range map[string]func(fixture){
		"CommitOrder": testCommitOrder, "Delay": testDelay, "InvalidRows": testInvalidRows,
		"BadStack": testBadStack, "HungRelay": testHungRelay, "LargeRows": testLargeRows,
		"FailedDelete": testFailedDelete, "DistantTime": testDistantTime,
		"Worker": testWorker, "ForbiddenStack": testForbiddenStack,
	} {
		t.Run(name, func(t *testing.T) {
			store := storetest.New(t)
			f := fixture{t, Relay{DB: db, Client: store.Client(), Lease: time.Hour}, store}
			f.exec(`TRUNCATE outbox`)
			test(f)
		})
	}
}

func testCommitOrder(f fixture) {
	late := f.begin("mails", time.Time{}, "late")
	must(f.T, f.begin("mails", time.Time{}, "rolled back").Rollback())
	f.add("mails", "a", "<ü>\x00", "c")
	f.move(3, nil)
	must(f.T, late.Commit())
	f.move(1, nil)
	f.expectJobs("mails", "a", "<ü>\x00", "c", "late")
	f.expectRows("true", 0)
}

func testDelay(f fixture) {
	must(f.T, f.begin("mails", f.store.Now().Add(time.Hour), "reminder").Commit())
	f.move(1, nil)
	f.expectJobs("mails")
	f.store.Advance(time.Hour + time.Minute)
	f.expectJobs("mails", "reminder")
}

func testInvalidRows(f fixture) {
	must(f.T, f.begin("mails", time.Now().AddDate(9000, 0, 0), "invalid time").Commit())
	f.add("mails", "a", strings.Repeat("x", 2000), "b")
	f.limitValues(1024)
	f.move(2, client.ErrNotApplied)
	f.expectJobs("mails", "a", "b")
	f.endLeases()
	f.move(0, nil)
	f.expectRows("error IS NOT NULL", 2)

	f.limitValues(4096)
	f.exec(`UPDATE outbox SET error = NULL, run_at = NULL`)
	f.move(2, nil)
}

func testDistantTime(f fixture) {
	must(f.T, f.begin("mails", time.Now().AddDate(7000, 0, 0), "future").Commit())
	must(f.T, f.begin("mails", time.Now().AddDate(-2000, 0, 0), "past").Commit())
	f.move(2, nil)
	f.expectJobs("mails", "past")
}

// testWorker drives the relay as the guide does.
func testWorker(f fixture) {
	sent := make(chan string, 1)
	send := func(_ context.Context, to string, _ *client.Job) error {
		sent <- to
		return nil
	}
	go client.NewJobs[string](f.Client, "mails").Work(f.Context(), send, client.WorkOptions{})
	f.add("mails", "anna")
	f.move(1, nil)
	f.store.WaitIdle("mails")
	if len(sent) != 1 || <-sent != "anna" {
		f.Error("the worker has not sent the mail")
	}
}

func testForbiddenStack(f fixture) {
	const token = "the-token-of-the-relay-in-this-test"
	tokens := filepath.Join(f.TempDir(), "tokens")
	line := fmt.Appendf(nil, "relay write sha256:%x shop/\n", sha256.Sum256([]byte(token)))
	must(f.T, os.WriteFile(tokens, line, 0o600))
	cluster := proc.New(f.T, proc.Options{Nodes: 1, Flags: []string{"--tokens", tokens}})
	cluster.Node(1).Start()
	c, err := client.New(client.Options{Endpoints: cluster.URLs(), Token: token, Timeout: time.Minute})
	must(f.T, err)
	defer c.Close()
	f.Client = c
	f.add("billing", "a")
	f.add("shop/mails", strings.Repeat("x", 100<<10)) // so large that the client reads the settings
	f.move(1, client.ErrForbidden)
	f.expectRows("stack = 'billing' AND error IS NULL", 1)
}

func testBadStack(f fixture) {
	for _, name := range []string{"", strings.Repeat("x", 513)} {
		if _, err := f.DB.Exec(`INSERT INTO outbox (stack, job) VALUES ($1, '1')`, name); err == nil {
			f.Errorf("the table accepts a stack name of %d bytes", len(name))
		}
	}
	_, err := f.Client.Put(f.Context(), "key", []byte("x"), client.PutOptions{})
	must(f.T, err)
	f.add("key", make([]string, 200)...)
	f.add("mails", "a")
	if moved, err := f.Move(f.Context()); moved != 1 || err == nil {
		f.Fatalf("moved %d jobs with the error %v, want 1 and an error", moved, err)
	}
	f.expectJobs("mails", "a")
	f.expectRows("error IS NULL", 200)

	f.exec(`UPDATE outbox SET stack = 'repaired'`)
	f.endLeases()
	f.move(128, nil)
	f.move(72, nil)
}

func testHungRelay(f fixture) {
	f.add("mails", "held")
	_, err := f.claim(f.Context(), "mails")
	must(f.T, err)
	f.add("mails", "free")
	f.move(1, nil)
	f.endLeases()
	f.move(1, nil)
	f.expectJobs("mails", "free", "held")
}

func testLargeRows(f fixture) {
	f.add("mails", slices.Repeat([]string{strings.Repeat("x", 900<<10)}, 6)...)
	f.move(5, nil)
	f.move(1, nil)
}

// testFailedDelete sends a row again after its job has finished, within Keep and after it.
func testFailedDelete(f fixture) {
	f.exec(`CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
		CREATE TRIGGER skip BEFORE DELETE ON outbox FOR EACH ROW EXECUTE FUNCTION skip()`)
	defer f.exec(`DROP FUNCTION skip CASCADE`)
	must(f.T, f.begin("mails", time.Now().AddDate(0, 0, -7), "overdue").Commit())
	for _, want := range [][]string{{"overdue"}, nil, {"overdue"}} {
		f.move(1, nil)
		f.expectJobs("mails", want...)
		f.store.Advance(23 * time.Hour)
		f.endLeases()
	}
}

func (f fixture) exec(statement string) {
	f.Helper()
	_, err := f.DB.Exec(statement)
	must(f.T, err)
}

func (f fixture) endLeases() { f.exec(`UPDATE outbox SET claim_at = claim_at - interval '1 hour'`) }

func (f fixture) limitValues(bytes uint64) {
	change := client.Settings{"max_value_bytes": bytes}
	_, _, err := f.Client.ChangeSettings(f.Context(), change, client.WriteOptions{})
	must(f.T, err)
}

func (f fixture) begin(stack string, at time.Time, jobs ...string) *sql.Tx {
	tx, err := f.DB.BeginTx(f.Context(), nil)
	must(f.T, err)
	for _, job := range jobs {
		must(f.T, Add(f.Context(), tx, client.NewJobs[string](f.Client, stack), job, at))
	}
	return tx
}

func (f fixture) add(stack string, jobs ...string) {
	must(f.T, f.begin(stack, time.Time{}, jobs...).Commit())
}

func (f fixture) move(want int, wantErr error) {
	f.Helper()
	if moved, err := f.Move(f.Context()); moved != want || !errors.Is(err, wantErr) {
		f.Fatalf("moved %d jobs with the error %v, want %d and %v", moved, err, want, wantErr)
	}
}

func (f fixture) expectRows(condition string, want int) {
	f.Helper()
	var got int
	must(f.T, f.DB.QueryRow(`SELECT count(*) FROM outbox WHERE `+condition).Scan(&got))
	if got != want {
		f.Fatalf("%d rows match %q, want %d", got, condition, want)
	}
}

func (f fixture) expectJobs(stack string, want ...string) {
	f.Helper()
	if got := popAll[string](f.T, f.Client, stack); !slices.Equal(got, want) {
		f.Fatalf("the jobs are %q, want %q", got, want)
	}
}

// popAll removes the waiting jobs of a stack, and returns them oldest first.
func popAll[T any](t *testing.T, c *client.Client, stack string) (jobs []T) {
	for {
		popped, err := c.Pop(t.Context(), stack, client.PopOptions{Count: 1000})
		if !errors.Is(err, client.ErrNoSuchStack) {
			must(t, err)
		}
		for _, value := range popped.Values {
			var job T
			must(t, json.Unmarshal(value, &job))
			jobs = append(jobs, job)
		}
		if popped.Size == 0 {
			slices.Reverse(jobs)
			return jobs
		}
	}
}
