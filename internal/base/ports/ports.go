// Package ports finds free TCP ports on loopback, for processes that use the same port again after
// a restart.
package ports

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"strconv"
	"sync"
)

// Ports are drawn below the range that the kernel takes for outgoing connections: none of those
// can take a port between the moment it was found free and the moment a node binds it.
const (
	portMin = 10_240
	portMax = 32_000
)

// drawn has the ports that this process has returned before, each with a sign to other processes
// that draw ports. It returns none twice.
var drawn = struct {
	sync.Mutex
	ports map[int]io.Closer
}{ports: map[int]io.Closer{}}

// Free returns n ports that nobody listens on.
func Free(n int) ([]int, error) {
	var ports []int
	for tries := 0; len(ports) < n; tries++ {
		if tries > 1000*n {
			return nil, fmt.Errorf("cannot find %d free ports between %d and %d", n, portMin, portMax)
		}
		if port := portMin + rand.IntN(portMax-portMin); Take([]int{port}) {
			ports = append(ports, port)
		}
	}
	return ports, nil
}

// Take takes all of these ports, or none.
func Take(ports []int) bool {
	drawn.Lock()
	defer drawn.Unlock()
	for i, port := range ports {
		if !take(port) {
			for _, port := range ports[:i] {
				drawn.ports[port].Close()
				delete(drawn.ports, port)
			}
			return false
		}
	}
	return true
}

// take takes a port unless somebody has it. Until its new owner listens there, another process
// would find it free, too. So on Linux this one holds a socket of that name, which ends with it.
func take(port int) bool {
	if drawn.ports[port] != nil {
		return false
	}
	var sign io.Closer = io.NopCloser(nil)
	if runtime.GOOS == "linux" {
		l, err := net.Listen("unix", fmt.Sprintf("@drystone-port-%d", port))
		if err != nil {
			return false
		}
		sign = l
	}
	l, err := net.Listen("tcp", Loopback(port))
	if err != nil {
		sign.Close()
		return false
	}
	l.Close()
	drawn.ports[port] = sign
	return true
}

// Loopback is the address of a port on this machine.
func Loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
