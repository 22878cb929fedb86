package sockets

import (
	"time"

	"golang.org/x/sys/unix"
)

// pollEnded is the event of poll(2) for the end of the input.
const pollEnded = unix.POLLRDHUP

func inputAge(fd int) time.Duration {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	return time.Duration(info.Last_data_recv) * time.Millisecond
}
