//go:build !linux

package client

import "time"

// timeSuspended returns 0: the standard library offers no clock here that measures a suspension.
func timeSuspended() time.Duration { return 0 }
