package faultlease

import (
	"context"

	"github.com/drystone-store/drystone/internal/node/faults"
)

// Supervisor controls the processes of a cluster's nodes, as `drystone dev` does.
type Supervisor interface {
	// Process returns the function that acts on a node's process. Unless lease is "", the supervisor
	// undoes a kill, stop or pause when that lease ends. A later action on the same node takes the
	// node out of the lease.
	Process(lease string) faults.ProcessFunc
	// RenewLease extends a lease, if the supervisor has it.
	RenewLease(ctx context.Context, lease string) error
	// EndLease starts or resumes the nodes of a lease. It does not wait until they serve requests.
	EndLease(ctx context.Context, lease string) error
}
