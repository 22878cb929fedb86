//go:build linux

package outbox

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/outbox"
)

// TestLastingFailure covers a row that fails in every batch, and must not block the later rows. Its
// database stores any bytes, but refuses to send invalid UTF-8.
func TestLastingFailure(t *testing.T) {
	t.Parallel()
	server := startPostgres(t)
	_, err := server.Exec(`CREATE DATABASE raw ENCODING 'SQL_ASCII' TEMPLATE template0`)
	must(t, err)
	db := open(t, server.url+"&dbname=raw&client_encoding=UTF8")
	_, err = db.Exec(outbox.Schema)
	must(t, err)
	for name, test := range map[string]func(fixture){
		"UnreadableRow": testUnreadableRow, "UnreadableStack": testUnreadableStack,
		"RefusedSize": testRefusedSize, "ClosedConnection": testClosedConnection,
		"RefusedContent": testRefusedContent, "UnclaimableStack": testUnclaimableStack,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, db)
			f.exec(`TRUNCATE outbox`)
			test(f)
		})
	}
}

func testUnreadableRow(f fixture) {
	f.add("mails", "before")
	var id string
	const insert = `INSERT INTO outbox (stack, job) VALUES ('mails', E'"M\xfcller"') RETURNING id`
	must(f.T, f.DB.QueryRow(insert).Scan(&id))
	f.add("mails", "after")
	moved, err := f.Move(f.Context())
	if moved != 2 || err == nil || !strings.Contains(err.Error(), "cannot read row "+id) {
		f.Fatalf("moved %d jobs with the error %v, want 2 and the row's ID", moved, err)
	}
	f.expectRows(isReleased, 0)
	f.add("mails", "later")
	f.move(1, nil)

	f.exec(`UPDATE outbox SET job = '"corrected"'`)
	f.endLeases()
	f.move(1, nil)
	f.expectJobs("mails", "before", "after", "later", "corrected")
}

func testUnreadableStack(f fixture) {
	f.exec(`INSERT INTO outbox (stack, job) VALUES (E'z\xfc', '1')`)
	f.add("mails", "job")
	if moved, err := f.Move(f.Context()); moved != 1 || err == nil {
		f.Fatalf("moved %d jobs with the error %v, want 1 and an error", moved, err)
	}
}

// testUnclaimableStack has a stack between two others, whose rows the database refuses to lease.
func testUnclaimableStack(f fixture) {
	for _, stack := range []string{"a", "b", "c"} {
		f.add(stack, "job")
	}
	f.exec(`ALTER TABLE outbox ADD CONSTRAINT frozen CHECK (stack <> 'b') NOT VALID`)
	defer f.exec(`ALTER TABLE outbox DROP CONSTRAINT frozen`)
	moved, err := f.Move(f.Context())
	if moved != 2 || err == nil || !strings.Contains(err.Error(), `stack "b": cannot read`) {
		f.Fatalf("moved %d jobs with the error %v, want 2 and the stack's name", moved, err)
	}
	f.expectRows("stack = 'b' AND "+isReleased, 1)
}

// failAtProxy lets a relay fail once, at a proxy that rejects each request with the word "poison".
// On a busy machine, the client may time out before it has sent one, so there are several attempts.
func (f fixture) failAtProxy(reject func(http.ResponseWriter), code string, jobs ...string) {
	store := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: f.store.HTTPAddr()})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || bytes.Contains(body, []byte("poison")) {
			reject(w)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		store.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	relay := f.relayWith(client.Options{
		Endpoints: []string{proxy.URL}, Fixed: true, Timeout: 500 * time.Millisecond,
	})
	poll.Eventually(f.T, "the proxy rejects the batch", func() bool {
		f.exec(`TRUNCATE outbox`)
		f.add("mails", jobs...)
		_, err := relay.Move(f.Context())
		failure, ok := errors.AsType[*client.Error](err)
		return ok && failure.Code == code
	})
}

// expectOnlyTheLargeJobWaits has a small job in the batch of a job that a proxy rejects.
func (f fixture) expectOnlyTheLargeJobWaits(reject func(http.ResponseWriter), code string) {
	f.failAtProxy(reject, code, strings.Repeat("poison", 20<<10), "small")
	f.expectRows(isReleased, 1)
	f.exec(`UPDATE outbox SET claim_at = added_at WHERE ` + isReleased)
	f.add("mails", "later")
	f.move(2, nil)
	f.expectJobs("mails", "small", "later")
	f.expectRows("error IS NULL", 1)
}

func testRefusedSize(f fixture) {
	reject := func(w http.ResponseWriter) { w.WriteHeader(http.StatusRequestEntityTooLarge) }
	f.expectOnlyTheLargeJobWaits(reject, client.CodeNotDrystone)
}

func testClosedConnection(f fixture) {
	reject := func(http.ResponseWriter) { panic(http.ErrAbortHandler) }
	f.expectOnlyTheLargeJobWaits(reject, client.CodeNoAnswer)
}

func testRefusedContent(f fixture) {
	reject := func(w http.ResponseWriter) { w.WriteHeader(http.StatusForbidden) }
	f.failAtProxy(reject, client.CodeNotDrystone, "poison")
	f.expectRows(isReleased, 0)
	f.add("mails", "later")
	f.move(1, nil)
	f.expectJobs("mails", "later")
}
