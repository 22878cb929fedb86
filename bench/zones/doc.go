// Package zones simulates availability zones with network disks on one machine, for unmodified
// programs. It needs root, and Linux 5.19 with TUN devices.
//
// A zone is a thread with a network namespace and a seccomp filter, which the processes that it
// starts inherit. The namespace's only way out is a TUN device, so a node cannot bypass the delay,
// as it could bypass a proxy. The filter suspends each fsync and fdatasync. It does not see writes
// to a file with O_SYNC or O_DSYNC.
//
// A region is a set of zones and their relay. The relay delivers each packet and resumes each sync
// after a fixed delay. As on a network disk, several syncs can wait at the same time. The relay is
// a separate process, so that the load generator's scheduler and garbage collector cannot stall it.
//
// A client counts as being in its node's zone: [Dial] opens a connection on the loopback device of
// that zone.
package zones
