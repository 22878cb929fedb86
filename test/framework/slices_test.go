package framework

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
)

// echo returns a loop's body that replies with the command. Like a database, it overwrites the
// reply's memory as soon as its transaction has ended. It records the commands that it gets.
func echo(commands chan<- string) func(*drystone.Entry) {
	return func(e *drystone.Entry) {
		switch {
		case e.Save != nil:
			io.WriteString(e.Save, "state")
		case e.Restore != nil || e.Flush:
			clear(e.Position())
		default:
			commands <- string(e.Command)
			if len(e.Command) > 0 {
				e.Reply([]byte("only the last reply counts"))
				e.Reply(e.Command)
			}
			clear(e.Position())
			clear(e.Command)
		}
	}
}

func TestReplyIsCopied(t *testing.T) {
	for name, open := range map[string]func(*bubble) *drystone.Log{
		"OpenLog":     func(b *bubble) *drystone.Log { return b.open(b.options(1, 1)) },
		"OpenDiskLog": func(b *bubble) *drystone.Log { return b.openDisk(b.options(1, 1), nil) },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(b *bubble) { checkReplyIsCopied(b, open(b)) })
		})
	}
}

func checkReplyIsCopied(b *bubble, log *drystone.Log) {
	follow(log, echo(make(chan string, 100)))
	commands := [][]byte{[]byte("first"), nil, bytes.Repeat([]byte("x"), 2<<20), []byte("last")}
	for _, command := range commands {
		result, err := log.Propose(b.Context(), command)
		if err != nil || !bytes.Equal(result, command) {
			b.Errorf("the loop replied %.10q, and the caller got %.10q and %v", command, result, err)
		}
	}
	for range 2 { // the second results come from the deduplication table
		results, err := log.ProposeBatch(b.Context(), "batch", commands)
		b.must(err)
		for _, result := range results {
			_ = append(result, "must not reach the next result"...)
		}
		if !slices.EqualFunc(results, commands, bytes.Equal) {
			b.Errorf("the loop replied %.10q, and the caller got %.10q", commands, results)
		}
		for _, result := range results {
			clear(result)
		}
	}
}

// A command that is applied after its Propose has given up has the bytes that it had in the call.
func TestCommandIsNotUsedAfterTimeout(t *testing.T) {
	inBubble(t, func(b *bubble) {
		applied := make(chan string) // the loop waits until the test receives
		log := follow(b.open(b.options(1, 1)), echo(applied))
		b.must(log.Sync(b.Context()))
		words := []string{"blocks the loop", "waits behind it"}
		for _, word := range words {
			command := []byte(word)
			ctx, cancel := context.WithTimeout(b.Context(), time.Second)
			_, err := log.Propose(ctx, command)
			cancel()
			clear(command)
			if !errors.Is(err, drystone.ErrUnknown) {
				b.Errorf("Propose of %q returned %v", word, err)
			}
		}
		for _, word := range words {
			if got := <-applied; got != word {
				b.Errorf("the loop got %q in place of %q", got, word)
			}
		}
	})
}

// The position given to OpenDiskLog may be a database's own memory.
func TestPositionIsCopied(t *testing.T) {
	inBubble(t, func(b *bubble) {
		var stored []byte
		o := b.options(1, 1)
		for start := range 2 {
			log := b.openDisk(o, stored)
			clear(stored)
			follow(log, func(e *drystone.Entry) {
				if e.Command != nil {
					e.Reply([]byte{byte('0' + start)})
				}
				stored = e.Position()
			})
			result, err := log.ProposeOnce(b.Context(), "once", []byte("command"))
			if err != nil || string(result) != "0" {
				b.Errorf("at start %d, the result is %q and %v", start, result, err)
			}
			b.must(log.Close())
		}
	})
}
