package client

import "context"

// callFunction runs the job's function, inside Options.Wrap if that is set.
func (w *worker) callFunction(ctx context.Context, j *Job) error {
	ctx = context.WithValue(ctx, runningJobKey{w.client}, j)
	if w.client.wrap == nil {
		return w.do(ctx, j)
	}
	// The wrapper may hide an error or a panic, run the function again, or return while a run goes on
	// in another goroutine. None of these may commit half a run, or two runs. So runs take turns, and
	// only the last one counts, if it has succeeded.
	turn := make(chan struct{}, 1)
	return w.client.wrap(ctx, j, func(ctx context.Context) error {
		turn <- struct{}{}
		defer func() { <-turn }()
		j.staged.beginRun()
		succeeded := false
		defer func() { j.staged.endRun(succeeded) }()
		err := w.do(ctx, j)
		succeeded = err == nil
		return err
	})
}

func (s *staging) beginRun() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.hasRun {
		s.hasRun = true
		s.beforeRuns = s.commit
	}
	s.commit = s.beforeRuns
	s.isRunOpen = true
}

func (s *staging) endRun(succeeded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !succeeded {
		s.commit = s.beforeRuns
	}
	s.isRunOpen = false
}
