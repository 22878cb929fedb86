package zones

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// counterFD is the relay's file descriptor for the counter of syncs, which is the first of
// Region.files.
const counterFD = 3

// relay delays the packets and syncs of a region.
type relay struct {
	delays  Delays
	sources []unix.PollFd // each zone's device, followed by its seccomp listener
	events  []event       // sorted by their due time
	syncs   uint64
	buffer  [mtu]byte
}

// event is the delivery of a packet, or the end of a sync's delay.
type event struct {
	due time.Time
	run func()
}

// RunIfRelay runs the relay, and does not return, if this process was started as the relay of a
// region. Otherwise it does nothing.
func RunIfRelay() {
	if len(os.Args) != 3 || os.Args[1] != relayMode {
		return
	}
	var r relay
	var size int32
	if _, err := fmt.Sscan(os.Args[2], &size, &r.delays.Link, &r.delays.Sync); err != nil {
		log.Fatal("the relay's settings are not valid: ", err)
	}
	for i := range 2 * size {
		r.sources = append(r.sources, unix.PollFd{Fd: counterFD + 1 + i, Events: unix.POLLIN})
	}
	raisePriority()
	log.Fatal("the relay between the zones has failed: ", r.run())
}

// raisePriority gives all threads of the relay real-time priority, because a real network does not
// compete with the nodes for CPU time. If the kernel refuses, the delays are only less exact.
func raisePriority() {
	threads, _ := os.ReadDir("/proc/self/task")
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name())
		_ = unix.SchedSetAttr(id, &unix.SchedAttr{Policy: unix.SCHED_RR, Priority: 1}, 0)
	}
}

func (r *relay) run() error {
	for {
		timeout := unix.NsecToTimespec(int64(r.runDueEvents()))
		// Use a raw system call. With an ordinary blocking call, Go's runtime would wake further threads
		// for each packet.
		_, _, errno := unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&r.sources[0])),
			uintptr(len(r.sources)), uintptr(unsafe.Pointer(&timeout)), 0, 0, 0)
		if errno == unix.EINTR {
			continue
		}
		if errno != 0 {
			return errno
		}
		for i, source := range r.sources {
			if source.Revents == 0 {
				continue
			}
			switch {
			case source.Revents != unix.POLLIN:
				return fmt.Errorf("zone %d no longer exists", i/2+1)
			case i%2 == 0:
				r.delayPacket(source.Fd)
			default:
				r.delaySync(source.Fd)
			}
		}
	}
}

// runDueEvents runs the events that are due, and returns the time until the next event.
func (r *relay) runDueEvents() time.Duration {
	for len(r.events) > 0 {
		if wait := time.Until(r.events[0].due); wait > 0 {
			return wait
		}
		r.events[0].run()
		r.events = slices.Delete(r.events, 0, 1)
	}
	return time.Hour
}

func (r *relay) schedule(delay time.Duration, run func()) {
	due := time.Now().Add(delay)
	i := len(r.events)
	for i > 0 && r.events[i-1].due.After(due) {
		i--
	}
	r.events = slices.Insert(r.events, i, event{due, run})
}

// delayPacket reads a packet, and schedules its delivery if it is for the IPv4 address of a zone.
func (r *relay) delayPacket(device int32) {
	const headerBytes = 20 // an IPv4 header, which ends with the destination address
	n, err := unix.Read(int(device), r.buffer[:])
	zone := int(r.buffer[headerBytes-1]) - 1
	if err != nil || n < headerBytes || r.buffer[0]>>4 != 4 || zone < 0 || 2*zone >= len(r.sources) {
		return
	}
	packet := bytes.Clone(r.buffer[:n])
	r.schedule(r.delays.Link, func() {
		_, _ = unix.Write(int(r.sources[2*zone].Fd), packet) // TCP resends a lost packet
	})
}

// delaySync counts a suspended sync, and schedules its resumption.
func (r *relay) delaySync(listener int32) {
	var request struct { // struct seccomp_notif
		id uint64
		_  [72]byte
	}
	if !ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&request)) {
		return // a signal has interrupted the sync, which will be restarted
	}
	r.syncs++
	// The file is in memory, so the write does not fail.
	_, _ = unix.Pwrite(counterFD, binary.NativeEndian.AppendUint64(nil, r.syncs), 0)
	response := struct { // struct seccomp_notif_resp
		id    uint64
		_     [12]byte
		flags uint32
	}{id: request.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	r.schedule(r.delays.Sync, func() {
		ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&response))
	})
}

// ioctl performs an operation on fd, and reports whether it has succeeded. It retries after a
// signal, because a node's sync would stay suspended forever if the relay's response to it were
// lost.
func ioctl(fd int32, operation uintptr, argument unsafe.Pointer) bool {
	for {
		_, _, errno := unix.RawSyscall(unix.SYS_IOCTL, uintptr(fd), operation, uintptr(argument))
		if errno != unix.EINTR {
			return errno == 0
		}
	}
}
