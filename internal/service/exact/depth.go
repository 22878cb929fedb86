package exact

// levelsPerStack is how many levels of a value one goroutine descends.
const levelsPerStack = 10_000

// depth lets a traversal follow a value of any depth, such as a long linked list. Go limits the
// stack of each goroutine, and an overflow ends the process.
type depth struct{ level int }

// descend calls visit, on a new goroutine at every levelsPerStack-th level, and waits for it. A
// panic reaches the caller.
func (d *depth) descend(visit func()) {
	if d.level++; d.level%levelsPerStack == 0 {
		onNewStack(visit)
	} else {
		visit()
	}
	d.level--
}

func onNewStack(visit func()) {
	panicked := make(chan any)
	go func() {
		defer func() { panicked <- recover() }()
		visit()
	}()
	if p := <-panicked; p != nil {
		panic(p)
	}
}
