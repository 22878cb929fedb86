//go:build !linux

package sockets

import (
	"time"

	"golang.org/x/sys/unix"
)

// pollEnded is the event of poll(2) for the end of the input.
const pollEnded = unix.POLLHUP

func inputAge(int) time.Duration { return 0 }
