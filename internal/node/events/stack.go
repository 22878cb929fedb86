package events

import (
	"fmt"
	"strings"
	"sync"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// Stack describes the top of one stack in a node's state machine. Events carry it because listeners
// cannot derive it from the log: they see only the log's last entries, and cannot recognize
// duplicate requests.
type Stack struct {
	Name  string   `json:"name"`
	Size  uint64   `json:"size"`
	Top   []string `json:"top"`   // up to three items, the topmost first
	Index uint64   `json:"index"` // the applied index at which this top was first observed
}

// StackTracker passes a Stack from the goroutine that applies the log to a Watcher.
type StackTracker struct {
	mu    sync.Mutex
	top   api.StackTop
	index uint64
	stack *Stack // top in its form for events; nil until Stack is called
}

// Observe records the stack's top from s. Call it after s has changed. It does not allocate.
func (t *StackTracker) Observe(s *statemachine.State) {
	top := s.StackTop()
	t.mu.Lock()
	defer t.mu.Unlock()
	if top != t.top {
		t.top, t.index, t.stack = top, s.Point().Index, nil
	}
}

// Stack returns the last observed stack, or nil if there is none. It returns the same pointer until
// the stack changes.
func (t *StackTracker) Stack() *Stack {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stack == nil && t.top.Name != "" {
		t.stack = &Stack{Name: abbreviate(t.top.Name), Size: t.top.Size, Index: t.index, Top: []string{}}
		for _, item := range t.top.Items[:min(t.top.Size, uint64(len(t.top.Items)))] {
			t.stack.Top = append(t.stack.Top, abbreviate(item))
		}
	}
	return t.stack
}

// abbreviate returns the first 24 characters of s as valid UTF-8.
func abbreviate(s string) string {
	short := fmt.Sprintf("%.24s", s)
	if len(short) < len(s) {
		short += "…"
	}
	return strings.ToValidUTF8(short, "\uFFFD")
}
