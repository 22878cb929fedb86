package drystone

import (
	"context"
	"log/slog"

	"github.com/drystone-store/drystone/internal/service/application"
)

func init() { application.NewDetachedLog = newDetachedLog }

// newDetachedLog returns a Log for drystonetest.CheckLoop. Its node has no server.
func newDetachedLog(log *slog.Logger) application.DetachedLog {
	l := &Log{loop: newLoop(), node: &Node{}}
	l.loop.log = log
	l.node.running, l.node.cancel = context.WithCancel(context.Background())
	// Done creates its channel on the first call. Make that call here, so that the channel does not
	// belong to a testing/synctest bubble in which the loop may run.
	l.node.running.Done()
	return application.DetachedLog{
		Log: l, Loop: l.loop, Machine: l.newMachine(),
		Stop: func() {
			l.node.cancel()
			l.loop.end()
		},
	}
}

func (l *Log) isDetached() bool { return l.node.server == nil }

// mustHaveNode panics if the log is detached.
func (l *Log) mustHaveNode() {
	if l.isDetached() {
		panic("the Log of drystonetest.CheckLoop has no node, so Node, Propose and Sync do not work: " +
			"run only the loop over Log.Committed")
	}
}
