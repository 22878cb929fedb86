package server

import (
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/gateway/metrics"
)

// scrape returns the text of /metrics. It includes only the queues whose names begin with
// tokenPrefix, the prefix to which the caller's token is limited. It implements web.Config.Metrics.
func (s *Server) scrape(tokenPrefix string) []byte {
	isHidden := func(q metrics.Queue) bool { return !strings.HasPrefix(q.Name, tokenPrefix) }
	return s.metrics.Text(slices.DeleteFunc(s.queues.read(), isHidden)...)
}

// NodeMetrics returns the text of /metrics, without the metrics of Go's runtime and of the process.
func (s *Server) NodeMetrics() []byte { return s.metrics.NodeText(s.queues.read()...) }

// sample reads the node's state for a scrape of its metrics.
func (s *Server) sample() metrics.Sample {
	status, _ := s.gateway.FullStatus()
	lastBackup, backsUp := s.LastBackup()
	sample := metrics.Sample{
		Status: status, DiskFreeBytes: s.node.DiskFree(), Connections: s.conns.Usage().Open,
		LeaderChanges: s.node.LeaderChanges(), Repairs: s.Repairs(), PlainRequests: s.PlainRequests(),
		BacksUp: backsUp, LastBackup: lastBackup, CertificateExpiry: s.CertificateExpiry(),
		ClientCAExpiry: s.clientCAExpiry(),
		AuthFailures:   s.authFailures(),
	}
	if s.resp != nil {
		sample.Undelivered, sample.LimitRefusals = s.resp.Undelivered(), s.resp.LimitRefusals()
		sample.WaitingReturns = s.resp.WaitingReturns()
	}
	return sample
}

// authFailures returns the number of failed authentications, by protocol and reason.
func (s *Server) authFailures() map[string]map[string]uint64 {
	all := map[string]map[string]uint64{
		"http": s.api.AuthFailures().ByReason(), "peer": {"handshake": s.node.FailedHandshakes()},
	}
	if s.resp != nil {
		all["redis"] = s.resp.AuthFailures().ByReason()
	}
	return all
}

// resources adds the heap size and the free disk space to status, and returns when the continuous
// backup was last up to date. It implements web.Config.Resources.
func (s *Server) resources(status *api.Status) (backup time.Time) {
	status.HeapBytes, status.MaxHeapBytes = s.heapBytes.Load(), uint64(s.maxHeapBytes.Load())
	if free := s.node.DiskFree(); free >= 0 {
		status.DiskFreeBytes = new(uint64(free))
	}
	backup, _ = s.LastBackup()
	return backup
}

// declareRequests creates the request metrics of every operation that the node serves.
func (s *Server) declareRequests() {
	for _, op := range s.api.Operations() {
		outcome := gateway.Applied
		if op.Read {
			outcome = ""
		}
		s.metrics.DeclareRequest(op.Name, string(outcome))
	}
}
