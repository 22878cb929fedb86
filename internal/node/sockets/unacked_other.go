//go:build !linux && !darwin

package sockets

import "time"

// KnowsUnacked says whether LimitUnacked does anything on this system.
const KnowsUnacked = false

func limitUnacked(int, time.Duration) error { return nil }

func limitUnsent(int, int) error { return nil }
