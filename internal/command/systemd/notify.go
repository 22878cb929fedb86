// Package systemd implements two protocols of the service manager: the notification that a service
// has started (sd_notify), and the priorities of lines in the journal. Outside systemd, neither has
// an effect.
package systemd

import (
	"context"
	"fmt"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

const (
	// extendInterval is the time between extensions of the start timeout.
	extendInterval = 5 * time.Second

	// extension is the time by which each EXTEND_TIMEOUT_USEC message extends the start timeout,
	// counted from that message. It equals systemd's default start timeout.
	extension = 90 * time.Second
)

// ReportStart extends the unit's start timeout until started is closed, and then reports that the
// service is ready. If ctx ends first, it returns without that report. It blocks while systemd is
// busy, so call it in a goroutine of its own.
func ReportStart(ctx context.Context, started <-chan struct{}) error {
	return reportStart(ctx, started, func(message string) error {
		_, err := daemon.SdNotify(false, message)
		return err
	})
}

func reportStart(ctx context.Context, started <-chan struct{}, send func(string) error) error {
	for {
		// Ignore an error: the next message, after extendInterval, still extends the timeout in time.
		_ = send(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d\nSTATUS=loading its data", extension.Microseconds()))
		select {
		case <-started:
			return send("READY=1\nSTATUS=")
		case <-ctx.Done():
			return nil
		case <-time.After(extendInterval):
		}
	}
}
