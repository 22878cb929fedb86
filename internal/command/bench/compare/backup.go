package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/command/bench"
)

// maxBackupRatio is the limit on the p99 latency of writes during backups, relative to the usual.
const maxBackupRatio = 2

// compareBackup measures the writes of one cluster in alternating rounds: alone, and while the
// backup command saves the leader's data again and again, to the disk that the nodes use.
func compareBackup(
	ctx context.Context, o bench.Options, binary string, counts []int, rounds, dataMiB int,
) error {
	c, err := start(ctx, binary, false)
	if err != nil {
		return err
	}
	defer c.end()
	if err := c.fill(ctx, binary, dataMiB); err != nil {
		return err
	}
	o.Endpoints, o.Timeout, o.WarmUp = c.http, 10*time.Second, 200*time.Millisecond
	fmt.Printf("| connections | usual p99 | p99 during backups | ratio (limit %d) | backups |\n"+
		"|---|---|---|---|---|\n", maxBackupRatio)
	for _, o.Connections = range counts {
		var usual, during []float64
		backups := 0
		for range rounds {
			alone, aloneErr := measureP99(ctx, o)
			stop := c.backUpRepeatedly(ctx, binary)
			beside, besideErr := measureP99(ctx, o)
			n, backupErr := stop()
			if err := errors.Join(aloneErr, besideErr, backupErr); err != nil {
				return err
			}
			usual, during, backups = append(usual, alone), append(during, beside), backups+n
		}
		slices.Sort(usual)
		slices.Sort(during)
		a, b := usual[rounds/2], during[rounds/2]
		fmt.Printf("| %d | %.1f ms | %.1f ms | %.2f | %d |\n", o.Connections, a, b, b/a, backups)
		if b/a > maxBackupRatio {
			err = errors.New("backups slow down writes by more than the limit")
		}
	}
	return err
}

func measureP99(ctx context.Context, o bench.Options) (ms float64, _ error) {
	r, err := bench.Run(ctx, o)
	if err != nil {
		return 0, err
	}
	if r.Push.Count == 0 || len(r.Errors) > 0 {
		return 0, fmt.Errorf("%d pushes succeeded; errors: %v", r.Push.Count, r.Errors)
	}
	return r.Push.P99, nil
}

// run runs a command of the binary against the leader.
func (c *cluster) run(ctx context.Context, binary string, args ...string) error {
	command := exec.CommandContext(ctx, binary, append([]string{"--endpoints", c.http[0]}, args...)...)
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", args[0], err, out)
	}
	return nil
}

// fill pushes values of 256 bytes, half a MiB at a time.
func (c *cluster) fill(ctx context.Context, binary string, dataMiB int) error {
	values := slices.Repeat([]string{strings.Repeat("x", 256)}, 2048)
	for range 2 * dataMiB {
		if err := c.run(ctx, binary, append([]string{"push", "data"}, values...)...); err != nil {
			return err
		}
	}
	return nil
}

// backUpRepeatedly takes one backup after another. stop waits for the current one, and returns
// their number.
func (c *cluster) backUpRepeatedly(ctx context.Context, binary string) (stop func() (int, error)) {
	wanted, cancel := context.WithCancel(ctx)
	count, done := 0, make(chan error)
	go func() {
		var err error
		for ; err == nil && wanted.Err() == nil; count++ {
			err = c.run(ctx, binary, "backup", filepath.Join(c.dir, "backup"))
		}
		done <- err
	}()
	return func() (int, error) {
		cancel()
		err := <-done
		return count, err
	}
}
