//go:build !linux

package zones

import (
	"errors"
	"net"
	"time"
)

// RunIfRelay does nothing, because only Linux has zones.
func RunIfRelay() {}

// RunAt returns an error, because only Linux has a timerfd.
func RunAt([]time.Time, func(time.Time)) error { return errors.ErrUnsupported }

func (*Region) createCounter() error { return errors.ErrUnsupported }

func (*Region) isolateThread(net.IP) error { return errors.ErrUnsupported }
