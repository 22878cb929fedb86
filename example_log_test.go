package drystone_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/drystone-store/drystone"
)

// collectWords is a program's loop. Each command is a word, and its reply is all words so far.
func collectWords(commands *drystone.Log) {
	commands.UseFreeze()
	var words []string
	for e := range commands.Committed() {
		switch {
		case e.Restore != nil:
			words = nil
			must(0, json.NewDecoder(e.Restore).Decode(&words))
		case e.Freeze != nil:
			frozen := words // later commands only append
			e.Freeze(func(w io.Writer) error { return json.NewEncoder(w).Encode(frozen) })
		default:
			words = append(words, string(e.Command))
			e.Reply(fmt.Append(nil, words))
		}
	}
}

// A program with its own state gets the committed commands in a loop.
func ExampleOpenLog() {
	ctx := context.Background()
	dir := must(os.MkdirTemp("", "words"))
	defer os.RemoveAll(dir)

	commands := must(drystone.OpenLog(drystone.Options{Dir: dir}))
	defer commands.Close()
	go collectWords(commands)

	fmt.Printf("%s\n", must(commands.Propose(ctx, []byte("one"))))
	batch := [][]byte{[]byte("two"), []byte("three")}
	for _, result := range must(commands.ProposeBatch(ctx, "", batch)) {
		fmt.Printf("%s\n", result)
	}

	// Output:
	// [one]
	// [one two]
	// [one two three]
}
