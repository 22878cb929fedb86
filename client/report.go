package client

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"strconv"
	"strings"
	"time"
)

// outageNotice is the shortest time between two reports of requests that are retried.
const outageNotice = 10 * time.Second

// report calls reportJob for an error that is not about a particular job.
func (w *worker) report(err error) { w.reportJob(nil, err) }

// reportJob passes an error to OnError, or else logs it. j may be nil.
func (w *worker) reportJob(j *Job, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.OnError != nil:
		w.OnError(err)
	case j == nil:
		w.client.log(w.taking, "worker error", err, slog.String("stack", strings.Join(w.stacks, ",")))
	default:
		attributes := []slog.Attr{slog.String("stack", j.Stack), slog.Uint64("job", j.ID)}
		if j.Unique != "" {
			attributes = append(attributes, slog.String("unique", j.Unique))
		}
		attributes = append(attributes, slog.Uint64("delivery", j.Deliveries))
		w.client.log(w.taking, "job error", err, attributes...)
	}
}

// reportResult calls reportJob for an error about the job of r.
func (w *worker) reportResult(r jobResult, err error) { w.reportJob(r.describe(), err) }

func (w *worker) reportRetry(err error) {
	w.mu.Lock()
	isDue := time.Since(w.lastNotice) >= outageNotice
	if isDue {
		w.lastNotice = time.Now()
	}
	w.mu.Unlock()
	if isDue {
		w.report(fmt.Errorf("the worker keeps retrying: %w", err))
	}
}

// retryLogger returns the default OnError of a lock or a watch, which kind selects. The message
// begins with subject and name.
func (c *Client) retryLogger(ctx context.Context, kind, subject, name string) func(error) {
	var lastNotice time.Time
	return func(err error) {
		if time.Since(lastNotice) >= outageNotice {
			lastNotice = time.Now()
			err = fmt.Errorf("%s %q keeps retrying: %w", subject, name, err)
			c.log(ctx, kind+" error", err, slog.String(kind, name))
		}
	}
}

// log writes an error to Options.Logger, or else prints it.
func (c *Client) log(ctx context.Context, message string, err error, attributes ...slog.Attr) {
	if c.logger == nil {
		logError(err)
		return
	}
	level := slog.LevelWarn
	if failure, ok := err.(*JobError); ok && failure.Dead {
		level = slog.LevelError
	}
	c.logger.LogAttrs(ctx, level, "drystone: "+message, append(attributes, slog.Any("error", err))...)
}

// logError prints with package log. An error may quote a job's data, so control characters are
// escaped, and further lines are indented.
func logError(err error) {
	var line strings.Builder
	for _, r := range err.Error() {
		switch {
		case r == '\n':
			line.WriteString("\n\t")
		case r == '\t' || strconv.IsGraphic(r):
			line.WriteRune(r)
		default:
			line.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	log.Print("drystone: ", line.String())
}
