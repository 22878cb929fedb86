package application

import (
	"bytes"
	"fmt"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/service/exact"
)

// A write that changes the state and then returns an error keeps its change, because a rollback for
// each refusal would be too slow. In development, a machine copies the state before each write to
// find that mistake. The check changes neither the state nor the reply, so the machine still agrees
// with those that do not check. The caller's error is replaced only when the reply is formatted.

// maxCheckedBytes is the size up to which a state is encoded before a write.
const maxCheckedBytes = 4 << 20

// refusalCheck is the state of that check. Only mistakes is safe for concurrent use.
type refusalCheck struct {
	saving, freezing timeBudget

	// mistakes maps the name of an operation to a refusalMistake.
	mistakes sync.Map
}

// refusalMistake is the last refusal of an operation that has followed a change of the state.
type refusalMistake struct {
	reply   []byte
	finding string
}

// CheckRefusals makes the instance report each write that changes the state and returns an error.
// It must be called before the node starts.
func (i *Instance) CheckRefusals() { i.refusals = &refusalCheck{} }

// CheckRefusals is like Instance.CheckRefusals. App.OnPanic receives each finding.
func (m *Machine) CheckRefusals() { m.instance.CheckRefusals() }

// stateCopy holds the state from before a write in one of two forms, or in none. A frozen state is
// cheaper, but shares the values in a drystone.Map, and so misses a change within such a value.
type stateCopy struct {
	isSaved bool
	saved   []byte
	frozen  *exact.Frozen
}

// copyBeforeWrite returns the best copy of the state for which there is time, if refusals are
// checked.
func (m *Machine) copyBeforeWrite(o *Operation) (c stateCopy) {
	check := m.instance.refusals
	if check == nil || o.Read {
		return c
	}
	if check.saving.hasTime() {
		check.saving.spend(func() { c.saved, c.isSaved = m.app.saveState(m.state, maxCheckedBytes) })
	}
	if !c.isSaved && m.app.Freeze == nil && check.freezing.hasTime() {
		check.freezing.spend(func() { c.frozen = m.app.stateType.Freeze(m.state) })
	}
	return c
}

// checkRefusal compares the state after a refused write with the copy from before it.
func (m *Machine) checkRefusal(o *Operation, before stateCopy, reply []byte) {
	check := m.instance.refusals
	if check == nil || o.Read {
		return
	}
	var field string
	var differ bool
	if before.isSaved {
		check.saving.spend(func() { field, differ = m.app.differFromSaved(before.saved, m.state) })
	} else if before.frozen != nil {
		check.freezing.spend(func() {
			field, differ = m.app.stateType.Differ(before.frozen.Thaw(), m.state)
		})
	}
	if !differ {
		if check.findingFor(o, reply) != "" {
			check.mistakes.Delete(o.Name) // the same error is correct this time
		}
		return
	}
	_, refused := FormatResult(reply)
	finding := fmt.Sprintf("the operation %s has changed the field %s, and then returned the error "+
		"%s (%s). The change is kept", o.Name, field, refused.Code, refused.Detail)
	const advice = ". An operation that returns an error must leave the state unchanged"
	m.app.OnPanic("drystone: " + finding + advice)
	check.mistakes.Store(o.Name, refusalMistake{bytes.Clone(reply), finding + "."})
	if m.log != nil {
		m.log.Error(finding + advice)
	}
}

// findingFor returns the description of the mistake that has led to a reply, or "".
func (c *refusalCheck) findingFor(o *Operation, reply []byte) string {
	stored, _ := c.mistakes.Load(o.Name)
	if mistake, _ := stored.(refusalMistake); bytes.Equal(mistake.reply, reply) {
		return mistake.finding
	}
	return ""
}

// formatResultFunc returns a function like FormatResult, which replaces a refusal that has followed
// a change of the state.
func (i *Instance) formatResultFunc(o *Operation) func([]byte) ([]byte, *operation.Refusal) {
	return func(reply []byte) ([]byte, *operation.Refusal) {
		if i.refusals != nil {
			if finding := i.refusals.findingFor(o, reply); finding != "" {
				return nil, &operation.Refusal{
					Status: 500, Code: "changed_and_refused", Detail: finding,
					Title: "The operation changed the state and returned an error",
				}
			}
		}
		return FormatResult(reply)
	}
}

// timeBudget limits some work to a tenth of the time, after a burst of at most two seconds.
type timeBudget struct {
	repaidAt time.Time // when the time that was spent so far is a tenth of the time that has passed
}

const budgetFactor, budgetBurst = 10, 2 * time.Second

func (b *timeBudget) hasTime() bool { return time.Until(b.repaidAt) < budgetFactor*budgetBurst }

// spend runs work, and charges its time unless that is negligible. It drops a panic of the
// application's encoders, because a rollback would make this node differ from the others.
func (b *timeBudget) spend(work func()) {
	const negligible = 50 * time.Microsecond
	start := time.Now()
	defer func() {
		_ = recover()
		if b.repaidAt.Before(start) {
			b.repaidAt = start
		}
		b.repaidAt = b.repaidAt.Add(budgetFactor * max(0, time.Since(start)-negligible))
	}()
	work()
}
