package browser

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
)

// cardQueue is a queue whose card is open in a tab. Its methods act as a second client.
type cardQueue struct {
	*tab
	url, name string
}

// cardReply has the fields of the replies that the tests of the card use.
type cardReply struct {
	Size, Parked, Reserved, Delayed int
	Paused                          bool
	Limit                           struct{ Concurrency, Rate int }
	Lease, Job                      uint64
	Items                           []struct{ Lease uint64 }
}

// cardTests runs subtests in one browser and one cluster. Each has a queue of its own name.
func cardTests(t *testing.T) func(name string, test func(cardQueue)) {
	url := cluster(t, 1)
	p := open(t, url+"#queues", 1280, 800)
	return func(name string, test func(cardQueue)) {
		t.Run(name, func(sub *testing.T) {
			p.TB = sub
			defer func() { p.TB = t }()
			test(cardQueue{p, url, name})
		})
	}
}

// request returns the status and the body of a response.
func (q cardQueue) request(method, path string, body any) (int, []byte) {
	q.Helper()
	var content io.Reader
	if body != nil {
		content = bytes.NewReader(must(json.Marshal(body))(q))
	}
	request := must(http.NewRequestWithContext(q.Context(), method, q.url+path, content))(q)
	request.Header.Set("Content-Type", "application/json")
	response := must(http.DefaultClient.Do(request))(q)
	defer response.Body.Close()
	return response.StatusCode, must(io.ReadAll(response.Body))(q)
}

func (q cardQueue) postTo(path string, body fields) (reply cardReply) {
	q.Helper()
	status, text := q.request("POST", path, body)
	if status != http.StatusOK {
		q.Fatalf("%s: %d: %s", path, status, text)
	}
	_ = json.Unmarshal(text, &reply) // a field may have another type in some replies
	return reply
}

func (q cardQueue) post(route string, body fields) cardReply {
	q.Helper()
	return q.postTo("v1/stacks/"+q.name+"/"+route, body)
}

// describe returns the stack whose name is that of the queue plus a suffix. A missing one is empty.
func (q cardQueue) describe(suffix string) (reply cardReply) {
	q.Helper()
	_, text := q.request("GET", "v1/stacks/"+q.name+suffix, nil)
	must(0, json.Unmarshal(text, &reply))(q)
	return reply
}

// push adds jobs with one value, and with the further fields of a push.
func (q cardQueue) push(value string, count int, options fields) {
	q.Helper()
	for values := range slices.Chunk(slices.Repeat([]string{value}, count), 1000) {
		body := fields{"values": values}
		for key, option := range options {
			body[key] = option
		}
		q.post("push", body)
	}
}

// reserve takes the oldest job for an hour. If that job fails, its retry is due much later.
func (q cardQueue) reserve() cardReply {
	q.Helper()
	return q.post("reserve", fields{"end": "bottom", "lease_ms": 3600_000, "backoff_ms": 3600_000})
}

// kill adds dead jobs that have IDs.
func (q cardQueue) kill(value string, count int) {
	q.Helper()
	q.push(value, count, nil)
	for count > 0 {
		leases := q.postTo("v1/reserve", fields{"stacks": []string{q.name}, "count": min(count, 128),
			"end": "top", "lease_ms": 3600_000}).Items
		var steps []fields
		for _, item := range leases {
			steps = append(steps, fields{"do": "nack", "stack": q.name, "lease": item.Lease, "dead": true})
		}
		q.postTo("v1/txn", fields{"then": steps})
		count -= len(leases)
	}
}

// openCard opens the queue's card, with further parameters of its link.
func (q cardQueue) openCard(query string) {
	q.Helper()
	q.wait("page", "window.drystone?.view")
	q.show(fmt.Sprintf(`drystone.say(""), location.hash = %q`, "#queues?name="+q.name+query))
	q.wait("card of "+q.name, fmt.Sprintf(`document.querySelector(".detail h2")?.innerText === %q &&
		Boolean(document.querySelector(".parts"))`, q.name))
}

// asks waits for some text in the confirmation.
func (q cardQueue) asks(text string) {
	q.Helper()
	q.wait("confirmation with "+text, fmt.Sprintf(
		`document.querySelector("#question[open]")?.innerText.includes(%q)`, text))
}

// intercept runs a script, which may await, before each request of the page. The script sees
// `method`, `path` and `body`, and can send requests with `call`. It ends with the subtest.
func (q cardQueue) intercept(script string) {
	q.Helper()
	q.run(fmt.Sprintf(`{
		const call = drystone.source.call.bind(drystone.source);
		restoreCall = () => (drystone.source.call = call);
		let count = 0;
		drystone.source.call = async (method, path, body, headers) => {
			%s;
			return call(method, path, body, headers);
		};
	}`, script))

	q.Cleanup(func() { q.run("window.restoreCall?.(), 0") })
}

func (q cardQueue) wantCount(what string, got, want int) {
	q.Helper()
	if got != want {
		q.Errorf("%s: got %d, want %d", what, got, want)
	}
}

// pictures saves the screen on a desktop, and on a phone in both directions.
func (q cardQueue) pictures(name string) {
	q.Helper()
	for _, size := range [][2]int64{{390, 720}, {740, 360}, {1280, 800}} {
		q.width = size[0]
		q.height = size[1]
		q.picture(fmt.Sprintf("%s-%d.png", name, q.width), "")
	}
}
