package dev

import (
	"fmt"
	"net/http"
	"syscall"
)

func (s *supervisor) handleRenewLease(w http.ResponseWriter, r *http.Request) {
	s.leases.Renew(r.FormValue("lease"))
	writeJSON(w, http.StatusOK, struct{}{})
}

func (s *supervisor) handleEndLease(w http.ResponseWriter, r *http.Request) {
	s.leases.End(r.FormValue("lease"))
	writeJSON(w, http.StatusOK, struct{}{})
}

// undoLease starts or resumes the nodes that were killed, stopped or paused under a lease.
func (s *supervisor) undoLease(lease string) {
	for _, n := range s.nodes {
		if err := n.undoLease(lease); err != nil {
			fmt.Fprintf(s.console, "the lease of a fault has ended, but node %d does not run again: %s\n",
				n.spec.ID, err)
		}
	}
}

// undoLease lets the node run again if its last action belongs to the lease.
func (n *node) undoLease(lease string) error {
	n.actionMu.Lock()
	defer n.actionMu.Unlock()
	if lease == "" || n.lease != lease {
		return nil
	}
	n.lease = ""
	switch n.info().State {
	case statePaused:
		return n.signal(syscall.SIGCONT, stateRunning)
	case stateKilled, stateStopped:
		return n.start()
	}
	return nil
}
