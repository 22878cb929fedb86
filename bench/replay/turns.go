package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"

	"github.com/drystone-store/drystone/bench/replay/recording"
)

// childMode, as the first argument, makes this program call runChild. The path of a log follows.
const childMode = "child"

// runChild replays a log for replayInTurns, which runs in the parent process. Before each benchmark
// turn it prints the JSON value null, and waits for a byte on standard input. At the end it prints
// the result as JSON.
func runChild(path string) error {
	l, err := recording.Read(path)
	if err != nil {
		return err
	}
	signal := make([]byte, 1)
	r, err := replay(l, func() {
		fmt.Println("null")
		if _, err := os.Stdin.Read(signal); err != nil {
			os.Exit(1) // the parent has ended
		}
	})
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(r)
}

// replayInTurns replays a log in several builds of this program. They take turns every few
// milliseconds, so a change of the machine's speed affects all alike.
func replayInTurns(programs []string, path string) ([]result, error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	inputs, outputs := make([]io.Writer, len(programs)), make([]*json.Decoder, len(programs))
	for i, program := range programs {
		child := exec.CommandContext(ctx, program, childMode, path)
		stdout, err := child.StdoutPipe()
		if err != nil {
			return nil, err
		}
		child.Stderr, outputs[i] = os.Stderr, json.NewDecoder(stdout)
		if inputs[i], err = child.StdinPipe(); err != nil {
			return nil, err
		}
		if err := child.Start(); err != nil {
			return nil, err
		}
		defer func() {
			cancel()
			_ = child.Wait() // a child's failure is detected by the early end of its output
		}()
	}
	results := make([]result, len(programs))
	for turn := 0; results[0].Digest == ""; turn++ {
		for i, program := range programs {
			if turn > 0 {
				fmt.Fprintln(inputs[i])
			}
			if outputs[i].Decode(&results[i]) != nil {
				return nil, fmt.Errorf("%s has failed on %s", program, path)
			}
		}
	}
	return results, nil
}
