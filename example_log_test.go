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

// A program with its own state gets the committed commands in a loop. A loop that cannot save or
// restore its state must call Entry.Fail, which stops the node; the node does not catch a panic.
func ExampleOpenLog() {
	ctx := context.Background()
	dir := must(os.MkdirTemp("", "words"))
	defer os.RemoveAll(dir)

	commands := must(drystone.OpenLog(drystone.Options{Dir: dir}))
	defer commands.Close()
	go collectWords(commands)

	fmt.Printf("%s\n", must(commands.Propose(ctx, []byte("one"))))
	fmt.Printf("%s\n", must(commands.Propose(ctx, []byte("two"))))

	// Output:
	// [one]
	// [one two]
}

// A batch keeps a producer's commands in order, without a round of replication for each.
//
// It is not a transaction: the loop cannot refuse a part of it, and a goroutine that reads the
// state without Sync may see it partly applied. After OpenDiskLog, a crash may leave the stored
// position in the middle of a batch. At the quota, Log.Frees must accept each of its commands. An
// empty command counts as one byte towards the size limit. Over HTTP, POST /v1/batch takes and
// returns an array of base64 strings.
func ExampleLog_ProposeBatch() {
	ctx := context.Background()
	dir := must(os.MkdirTemp("", "words"))
	defer os.RemoveAll(dir)

	commands := must(drystone.OpenLog(drystone.Options{Dir: dir}))
	defer commands.Close()
	go collectWords(commands)

	batch := [][]byte{[]byte("one"), []byte("two"), []byte("three")}
	for _, result := range must(commands.ProposeBatch(ctx, "", batch)) {
		fmt.Printf("%s\n", result)
	}

	// Output:
	// [one]
	// [one two]
	// [one two three]
}
