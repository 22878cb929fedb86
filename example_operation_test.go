package drystone_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
)

// Another program needs only package client and the names of the operations.
func ExampleCaller() {
	ctx := context.Background()
	dir := must(os.MkdirTemp("", "counter"))
	defer os.RemoveAll(dir)

	node := must(counter.Start(drystone.Options{Dir: dir}))
	defer node.Close()
	server := httptest.NewServer(node)
	defer server.Close()

	c := must(client.New(client.Options{Endpoints: []string{server.URL}}))
	defer c.Close()
	var count int
	must(0, c.Write(ctx, "add", 3, &count))
	fmt.Println(count)

	// A program that imports the operations gets its calls type-checked.
	fmt.Println(must(get.Call(ctx, c, nil)))

	// Output:
	// 3
	// 3
}

// A watch is a blocking read. Its input is the last revision that the caller has seen.
func ExampleReadWhen() {
	type Notice struct {
		Text     string
		Revision uint64
	}
	board := drystone.New[Notice]("board")
	post := drystone.Write(board, "post",
		func(n *Notice, ctx *drystone.Context, text string) (drystone.None, error) {
			*n = Notice{Text: text, Revision: ctx.Op}
			return nil, nil
		})
	watch := drystone.ReadWhen(board, "watch",
		func(n *Notice, seen uint64) bool { return n.Revision > seen },
		func(n *Notice, _ *drystone.Context, _ uint64) (Notice, error) { return *n, nil })

	ctx := context.Background()
	dir := must(os.MkdirTemp("", "board"))
	defer os.RemoveAll(dir)
	node := must(board.Start(drystone.Options{Dir: dir}))
	defer node.Close()

	must(post.Call(ctx, node, "open"))
	first := must(watch.Call(ctx, node, 0))
	fmt.Println(first.Text)

	changed := make(chan Notice)
	go func() { changed <- must(watch.Call(ctx, node, first.Revision)) }()
	must(post.Call(ctx, node, "closed"))
	fmt.Println((<-changed).Text)

	// Output:
	// open
	// closed
}
