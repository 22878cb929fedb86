package main

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"

	"github.com/drystone-store/drystone"
)

// api serves clients at any node. No handler asks which node leads.
type api struct {
	book     *book
	commands *drystone.Log
}

func newRoutes(b *book, commands *drystone.Log) *http.ServeMux {
	a := api{b, commands}
	routes := http.NewServeMux()
	routes.Handle("GET /numbers/{name}", handler(a.get))
	routes.Handle("PUT /numbers/{name}", handler(a.put))
	routes.Handle("POST /import", handler(a.importAll))
	routes.Handle("GET /members", handler(a.listMembers))
	routes.Handle("POST /members", handler(a.addMember))
	return routes
}

// handler gets a request with its body, and returns the text of the response.
type handler func(r *http.Request, body []byte) (string, error)

const maxBodyBytes = 64 << 20

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var text string
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
	if err == nil {
		text, err = h(r, body)
	}
	if failure, ok := errors.AsType[*drystone.Error](err); ok {
		http.Error(w, err.Error(), max(failure.Status, http.StatusBadRequest))
	} else if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	} else {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		io.WriteString(w, text)
	}
}

var errNoNumber = &drystone.Error{Status: 404, Code: "no_number", Title: "the name has no number"}

func (a api) get(r *http.Request, _ []byte) (string, error) {
	if err := a.commands.Sync(r.Context()); err != nil {
		return "", err
	}
	number, found := a.book.lookUp(r.PathValue("name"))
	if !found {
		return "", errNoNumber
	}
	return number + "\n", nil
}

// put sets a name's number, and responds with the previous number. A request that is retried with
// the same Idempotency-Key is applied once.
func (a api) put(r *http.Request, number []byte) (string, error) {
	c := change{Name: r.PathValue("name"), Number: string(number)}
	previous, err := a.commands.ProposeOnce(r.Context(), r.Header.Get("Idempotency-Key"), c.encode())
	return string(previous) + "\n", err
}

// importAll takes a JSON object with names and numbers, such as the snapshot of an earlier cluster.
func (a api) importAll(r *http.Request, body []byte) (string, error) {
	var numbers map[string]string
	if err := json.Unmarshal(body, &numbers); err != nil {
		return "", fmt.Errorf("send a JSON object of names and numbers: %w", err)
	}
	var changes [][]byte
	for _, name := range slices.Sorted(maps.Keys(numbers)) {
		changes = append(changes, change{name, numbers[name]}.encode())
	}
	// A second run of the same import skips the batches that the first run has applied.
	digest, done := sha256.Sum256(body), 0
	for batch := range slices.Chunk(changes, 500) {
		id := fmt.Sprintf("import-%x-%d", digest[:8], done)
		if _, err := a.commands.ProposeBatch(r.Context(), id, batch); err != nil {
			return "", err
		}
		done += len(batch)
	}
	return fmt.Sprintln("imported", done), nil
}

// addMember adds the node that is waiting at the peer address in the request's body.
func (a api) addMember(r *http.Request, address []byte) (string, error) {
	if _, err := a.commands.Node().AddMember(r.Context(), 0, string(address)); err != nil {
		return "", err
	}
	return "added\n", nil
}

func (a api) listMembers(r *http.Request, _ []byte) (string, error) {
	members, err := a.commands.Node().Members(r.Context())
	text := ""
	for _, m := range members.Members {
		text += fmt.Sprintf("%s voter=%t leader=%t\n", m.Name, m.Voter, m.ID == members.Leader)
	}
	return text, err
}
