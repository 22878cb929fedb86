//go:build unix && !linux

package torture

import (
	"errors"

	"github.com/drystone-store/drystone/internal/base/process"
)

var errNotHere = errors.New("this is supported only on Linux")

func apart(process.Starter) error { return errNotHere }

func mountSmall(process.Starter, string) (*smallDisk, error) { return nil, errNotHere }
