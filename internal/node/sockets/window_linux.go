package sockets

import "golang.org/x/sys/unix"

func windowClosed(fd int) bool {
	// maxProbes is how many window probes in a row may be unanswered. A live peer may miss some,
	// because its system limits the rate of its answers.
	const maxProbes = 2
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	return err == nil && info.Notsent_bytes > 0 && info.Unacked == 0 && info.Probes <= maxProbes
}
