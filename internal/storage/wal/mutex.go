package wal

// mutex is a lock for code that holds it during disk I/O. It is a channel, because a goroutine that
// waits for a sync.Mutex stops the clock of testing/synctest, and a test of a slow or hanging disk
// would then never end.
type mutex chan struct{}

func newMutex() mutex { return make(mutex, 1) }

func (m mutex) Lock()   { m <- struct{}{} }
func (m mutex) Unlock() { <-m }
