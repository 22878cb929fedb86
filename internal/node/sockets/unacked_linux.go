package sockets

import (
	"time"

	"golang.org/x/sys/unix"
)

// KnowsUnacked says whether LimitUnacked does anything on this system.
const KnowsUnacked = true

func limitUnacked(fd int, limit time.Duration) error {
	return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
}

func limitUnsent(fd, bytes int) error {
	return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes)
}
