package zones

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// RunAt calls run at each of the times, which must be in ascending order. For a time that has
// passed, it calls run at once. It uses a timerfd, because in an idle Go program, time.Sleep takes
// at least a millisecond.
func RunAt(times []time.Time, run func(due time.Time)) error {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return fmt.Errorf("create a timer: %w", err)
	}
	timer := os.NewFile(uintptr(fd), "timer")
	defer timer.Close()
	var expirations [8]byte
	for _, due := range times {
		if wait := time.Until(due); wait > 0 {
			setting := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(wait))}
			if err := unix.TimerfdSettime(fd, 0, &setting, nil); err != nil {
				return fmt.Errorf("set a timer: %w", err)
			}
			if _, err := timer.Read(expirations[:]); err != nil {
				return err
			}
		}
		run(due)
	}
	return nil
}
