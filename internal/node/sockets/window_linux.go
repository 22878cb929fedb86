package sockets

import "golang.org/x/sys/unix"

func windowClosed(fd int) bool {
	const maxProbes = 2 // unanswered in a row; the peer's system limits the rate of its answers
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	return err == nil && info.Notsent_bytes > 0 && info.Unacked == 0 && info.Probes <= maxProbes
}
