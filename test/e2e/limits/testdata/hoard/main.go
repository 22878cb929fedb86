// Command hoard is a service that keeps all values that it is given, for the tests of memory. Its
// state is a Go map, which takes several times its saved size, and is copied for each snapshot.
package main

import "github.com/drystone-store/drystone"

type hoard struct {
	Values map[int]string // from 0 on, without gaps
}

type pushed struct {
	Values []string `json:"values"`
}

type popped struct {
	Count int `json:"count"`
}

func (h *hoard) push(_ *drystone.Context, in pushed) (int, error) {
	if h.Values == nil {
		h.Values = map[int]string{}
	}
	for _, value := range in.Values {
		h.Values[len(h.Values)] = value
	}
	return len(h.Values), nil
}

func (h *hoard) pop(_ *drystone.Context, in popped) (int, error) {
	for range min(in.Count, len(h.Values)) {
		delete(h.Values, len(h.Values)-1)
	}
	return len(h.Values), nil
}

func main() {
	app := drystone.New[hoard]("hoard")
	drystone.Write(app, "push", (*hoard).push)
	drystone.Write(app, "pop", (*hoard).pop).Frees()
	app.Main()
}
