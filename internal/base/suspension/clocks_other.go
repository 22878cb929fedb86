//go:build !linux && !darwin

package suspension

import "time"

func continuous() time.Duration { return 0 }

func monotonic() time.Duration { return 0 }
