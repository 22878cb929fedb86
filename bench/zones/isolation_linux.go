package zones

import (
	"errors"
	"fmt"
	"net"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	deviceName = "zone"
	mtu        = 9000 // as within a cloud's region
)

// createCounter creates the in-memory file in which the relay counts the syncs.
func (r *Region) createCounter() error {
	fd, err := unix.MemfdCreate("syncs", unix.MFD_CLOEXEC)
	if err != nil {
		return fmt.Errorf("create the counter of syncs: %w", err)
	}
	r.files = append(r.files, os.NewFile(uintptr(fd), "counter"))
	return nil
}

// isolateThread turns the calling thread into a zone. The thread must stay locked until it ends.
func (r *Region) isolateThread(ip net.IP) error {
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("create a network namespace: %w", err)
	}
	device, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open /dev/net/tun: %w", err)
	}
	r.files = append(r.files, os.NewFile(uintptr(device), "device"))
	if err := configureNetwork(device, ip); err != nil {
		return fmt.Errorf("configure a TUN device: %w", err)
	}
	listener, err := interceptSyncs()
	if err != nil {
		return fmt.Errorf("install a seccomp filter: %w", err)
	}
	r.files = append(r.files, listener)
	return nil
}

// configureNetwork brings up the loopback device and the TUN device, which routes 10.0.0.0/24.
func configureNetwork(device int, ip net.IP) error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	set := func(fd int, name string, operation uint, value any) error {
		request, _ := unix.NewIfreq(name) // the names are short enough
		switch value := value.(type) {
		case uint16:
			request.SetUint16(value)
		case uint32:
			request.SetUint32(value)
		case net.IP:
			_ = request.SetInet4Addr(value) // the addresses have four bytes
		}
		return unix.IoctlIfreq(fd, operation, request)
	}
	return errors.Join(
		set(device, deviceName, unix.TUNSETIFF, uint16(unix.IFF_TUN|unix.IFF_NO_PI)),
		set(socket, deviceName, unix.SIOCSIFADDR, ip),
		set(socket, deviceName, unix.SIOCSIFNETMASK, net.IP{255, 255, 255, 0}),
		set(socket, deviceName, unix.SIOCSIFMTU, uint32(mtu)),
		set(socket, deviceName, unix.SIOCSIFFLAGS, uint16(unix.IFF_UP)),
		set(socket, "lo", unix.SIOCSIFFLAGS, uint16(unix.IFF_UP)),
	)
}

// interceptSyncs makes each sync of this thread and its children wait for a response on the
// listener that it returns. See seccomp_unotify(2).
func interceptSyncs() (*os.File, error) {
	rules := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // loads the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(rules)), Filter: &rules[0]}
	// Without WAIT_KILLABLE_RECV, each signal of Go's runtime would interrupt a waiting sync, and so
	// restart its delay.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return nil, errno
	}
	return os.NewFile(fd, "listener"), nil
}
