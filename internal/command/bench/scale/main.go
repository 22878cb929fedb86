// Command scale fills a node with keys, and then one with the items of a stack, and measures what
// they cost: memory, the time of a write while a snapshot is saved and otherwise, and the time of a
// restart. Ten times as many should cost about ten times as much, and a write always the same.
// docs/operate/sizing.md has its figures.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
)

func main() {
	counts := flag.String("values", "100000,1000000", "comma-separated numbers of values to store; "+
		"each is measured with keys and with stack items")
	size := flag.Int("size", 100, "size of each value in bytes")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *counts, *size); err != nil {
		fmt.Fprintln(os.Stderr, "scale:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, counts string, size int) error {
	fmt.Println("| | memory per value | snapshot size per value | write p99 | write p99 during a " +
		"snapshot | time to save a snapshot | time to restart |\n|---|---|---|---|---|---|---|")
	for text := range strings.SplitSeq(counts, ",") {
		count, err := strconv.Atoi(text)
		if err != nil || count < 1 {
			return fmt.Errorf("-values %s: %q is not a positive integer", counts, text)
		}
		for _, k := range kinds {
			f, err := measure(ctx, k, count, size)
			if err != nil {
				return fmt.Errorf("%d %s: %w", count, k.name, err)
			}
			fmt.Printf("| %d %s | %.0f B | %.0f B | %.1f ms | %.1f ms | %.1f s | %.1f s |\n", count,
				k.name, f.memory, f.disk, f.calm, f.saving, f.saved.Seconds(), f.restart.Seconds())
		}
	}
	return nil
}
