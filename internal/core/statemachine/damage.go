package statemachine

import (
	"errors"
	"fmt"
)

// DamagedEntryError says that a committed entry cannot be understood, although its version is
// known. Nothing of it was applied, and nothing after it can be: the node stops applying.
type DamagedEntryError struct {
	Index, Term uint64
	Err         error
}

func (e *DamagedEntryError) Error() string {
	return fmt.Sprintf("entry %d of term %d is damaged: %v", e.Index, e.Term, e.Err)
}

// Unwrap returns what is wrong with it.
func (e *DamagedEntryError) Unwrap() error { return e.Err }

// MachinePanic is the value with which State.Apply panics if its machine did. Part of the entry was
// applied, so the State cannot be used any more, on any replica, until the machine is repaired.
type MachinePanic struct {
	Index, Term uint64 // of the entry
	Op          uint64 // of the request
	Value       any    // what the machine panicked with
}

func (p *MachinePanic) Error() string {
	where := fmt.Sprintf("entry %d of term %d, operation %d", p.Index, p.Term, p.Op)
	var fault interface{ RuntimeError() }
	if err := p.Unwrap(); err != nil && !errors.As(err, &fault) { // it gives a reason to stop
		return fmt.Sprintf("%s: %v", where, err)
	}
	return fmt.Sprintf("the state machine panicked on %s: %v", where, p.Value)
}

// Unwrap returns what the machine panicked with, if that was an error.
func (p *MachinePanic) Unwrap() error {
	err, _ := p.Value.(error)
	return err
}

// Recovered makes an error of what somebody has panicked with.
func Recovered(p any) error {
	if err, ok := p.(error); ok {
		return err
	}
	return fmt.Errorf("%v", p)
}
