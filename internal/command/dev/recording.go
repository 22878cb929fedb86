package dev

import (
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/node/events/recorder"
)

// startRecording records the cluster's events to a file until stop is called. With an empty path it
// records nothing.
func (s *supervisor) startRecording(path string) (stop func() error, err error) {
	if path == "" {
		return func() error { return nil }, nil
	}
	var ids []uint64
	var addresses []string
	for _, n := range s.layout.Nodes {
		ids, addresses = append(ids, n.ID), append(addresses, n.HTTP)
	}
	recording, err := recorder.Start(path, "live", ids, addresses)
	if err != nil {
		return nil, failure.New("--record %s: %s", path, words.File(err))
	}
	return func() error {
		if err := recording.End(); err != nil {
			return failure.New("--record %s: %s", path, words.File(err))
		}
		return nil
	}, nil
}
