//go:build cgo

package main

import (
	"fmt"
	"math"
	"os"
	"strconv"
	"syscall"
)

const (
	// threadStackBytes is the reduced size of each thread's stack. It only has to be enough for the C
	// library's DNS resolver, because goroutines have their own stacks.
	threadStackBytes = 512 << 10
	// stackLimitVariable passes the original ulimit -s to the re-executed program.
	stackLimitVariable = "_DRYSTONE_STACK_LIMIT"
)

// With cgo, each thread reserves a stack of the size that ulimit -s sets, usually 8 MiB. All of it
// counts against ulimit -d: ten threads take a sixth of a 512 MiB limit. The C library reads the
// stack size only at startup. So if ulimit -d is set, the program re-executes itself with a lower
// stack limit, and then restores the original limit for its child processes. If a step fails, it
// runs with the large stacks.
//
// This must run on the main thread, as init does, or exec would clear the parent-death signal.
func init() {
	var data, stack syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_DATA, &data) != nil || data.Cur == math.MaxUint64 ||
		syscall.Getrlimit(syscall.RLIMIT_STACK, &stack) != nil {
		return
	}
	if original, err := strconv.ParseUint(os.Getenv(stackLimitVariable), 10, 64); err == nil {
		stack.Cur = original
		os.Unsetenv(stackLimitVariable)
	} else if self, err := os.Executable(); err == nil && stack.Cur > threadStackBytes {
		small := syscall.Rlimit{Cur: threadStackBytes, Max: stack.Max}
		if syscall.Setrlimit(syscall.RLIMIT_STACK, &small) == nil {
			syscall.Exec(self, os.Args, append(os.Environ(), fmt.Sprint(stackLimitVariable+"=", stack.Cur)))
		}
	}
	syscall.Setrlimit(syscall.RLIMIT_STACK, &stack)
}
