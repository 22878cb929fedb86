package sockets

import (
	"time"

	"golang.org/x/sys/unix"
)

// KnowsUnacked says whether LimitUnacked does anything on this system.
const KnowsUnacked = true

func limitUnacked(fd int, limit time.Duration) error {
	seconds := int((limit + time.Second - 1) / time.Second)
	return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_RXT_CONNDROPTIME, seconds)
}

func limitUnsent(fd, bytes int) error {
	return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes)
}
