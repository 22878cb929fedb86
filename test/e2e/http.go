package e2e

import (
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// HTTPClient is an HTTP client that gives up on a paused node soon enough to try another.
var HTTPClient = &http.Client{
	Timeout:   3 * time.Second,
	Transport: &http.Transport{MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute},
}

// LongTimeoutClient is an HTTP client for requests that must get a reply, even on a busy machine.
var LongTimeoutClient = &http.Client{
	Timeout:   proc.Timeout,
	Transport: &http.Transport{MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute},
}

// NewHTTPClient returns a client like HTTPClient, with its own connections.
func NewHTTPClient(t *testing.T) *http.Client {
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Timeout: 3 * time.Second, Transport: transport}
}

// Get sends a GET request once. Its results are as for Send.
func Get(url string) (int, string, http.Header) {
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		panic(err)
	}
	return Send(req)
}

// Post sends a raw body once, with an idempotency key unless key is empty. Its results are as for
// Send.
func Post(url, key, body string) (int, string, http.Header) {
	req, err := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		panic(err)
	}
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
	}
	return Send(req)
}

// KeyedPost returns a POST request with an idempotency key and a timeout of 2 seconds.
func KeyedPost(url, key, body string) *http.Request {
	r, err := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		panic(err)
	}
	r.Header.Set("Idempotency-Key", key)
	r.Header.Set("Drystone-Timeout", "2s")
	return r
}

// Send sends a request once, and returns the reply's status, body and headers. If no reply arrives,
// the status is 0 and the body is the error message.
func Send(req *http.Request) (int, string, http.Header) { return SendWith(HTTPClient, req) }

// SendWith is like Send, with the given client.
func SendWith(client *http.Client, req *http.Request) (int, string, http.Header) {
	reply, err := client.Do(req)
	if err != nil {
		return 0, err.Error(), nil
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	if err != nil {
		return 0, err.Error(), nil
	}
	return reply.StatusCode, string(body), reply.Header
}

// Retry retries a call until it gets a reply whose status is not 5xx.
func Retry(t *testing.T, call func() (int, string, http.Header)) (
	status int, body string, header http.Header,
) {
	t.Helper()
	lastReply := poll.Report(func() any { return fmt.Sprint(status, " ", body) })
	poll.Eventually(t, "a reply that is not a server error", func() bool {
		status, body, header = call()
		return status != 0 && status < 500
	}, poll.Every(10*time.Millisecond), lastReply)
	return status, body, header
}

// RetryUntilOK retries a request until its status is 200, and returns the body. It calls request
// for each attempt, and may run in any goroutine. After a minute, or on any other status below 500
// except 429, it marks the test as failed and returns "{}".
func RetryUntilOK(t *testing.T, web *http.Client, request func() *http.Request) string {
	limit := time.Now().Add(time.Minute)
	for {
		r := request()
		status, body, _ := SendWith(web, r)
		switch {
		case status == http.StatusOK:
			return body
		case status != 0 && status < 500 && status != http.StatusTooManyRequests,
			time.Now().After(limit):
			t.Errorf("%s %s: %d %s", r.Method, r.URL, status, body)
			return "{}"
		}
		time.Sleep(rand.N(20 * time.Millisecond))
	}
}

// CallJSON sends a JSON body with an idempotency key, and retries until it gets a reply whose
// status is not 5xx.
func CallJSON(t *testing.T, method, url, key, body string) (int, string, http.Header) {
	t.Helper()
	return Retry(t, func() (int, string, http.Header) {
		r := KeyedPost(url, key, body)
		r.Method = method
		r.Header.Set("Content-Type", "application/json")
		return Send(r)
	})
}

// MustCall is like CallJSON, but fails the test unless the status is 2xx. It returns the reply's
// body and headers.
func MustCall(t *testing.T, method, url, key, body string) (string, http.Header) {
	t.Helper()
	status, reply, header := CallJSON(t, method, url, key, body)
	if status/100 != 2 {
		t.Errorf("%s %s: %d %s", method, url, status, reply)
	}
	return reply, header
}

// CallOnce sends one request on a new connection, without a retry.
func CallOnce(config *tls.Config, token, method, url, body string) (status int, reply string) {
	r, _ := http.NewRequest(method, url, strings.NewReader(body))
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	r.Header.Set("Drystone-Timeout", "60s")
	if strings.HasPrefix(body, "{") {
		r.Header.Set("Content-Type", "application/json")
	}
	transport := &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}
	status, reply, _ = SendWith(&http.Client{Transport: transport, Timeout: proc.Timeout}, r)
	return status, reply
}

// SendAdmin sends an administrative request once, with a long timeout, and returns the reply's
// status and body.
func SendAdmin(method, url, body string) (int, string) {
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		panic(err)
	}
	code, text, _ := SendWith(LongTimeoutClient, req)
	return code, text
}

// SeedCall sends one of the six original calls: POST with a plain body, and an answer of one line.
func SeedCall(t *testing.T, url, call, body string, wantCode int, want string) http.Header {
	t.Helper()
	code, got, h := Post(url+call, "", body)
	if code != wantCode || (want != "*" && got != want) {
		t.Errorf("%s %s: %d %q, want %d %q", call, body, code, got, wantCode, want)
	}
	return h
}
