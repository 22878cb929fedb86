package warning

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

// relogAfter is how long a derived warning (see Board.Merge) must have been absent before it is
// logged again. This way, a warning about a size that hovers around its threshold is logged only
// once.
const relogAfter = 10 * time.Second

// Board holds the warnings that the parts of one node have set, and logs all of the node's
// warnings. It is safe for concurrent use. A nil Board ignores Set and Clear.
type Board struct {
	log *slog.Logger

	mu       sync.Mutex
	messages map[key]string
	// logged has the kinds of derived warnings (see Merge) that were logged. The value is the time
	// since which the warning has been absent, or zero while it lasts.
	logged map[Kind]time.Time
}

type key struct {
	kind    Kind
	subject string
}

// NewBoard returns an empty board that logs to log.
func NewBoard(log *slog.Logger) *Board {
	return &Board{log: log, messages: map[key]string{}, logged: map[Kind]time.Time{}}
}

// Set raises a warning, or updates its message. The subject distinguishes warnings of one kind,
// such as those about two files, and may be empty.
//
// Set logs the message only when the warning is raised, so a caller may call it periodically, with
// figures that change. A message that several subjects share, as when one file has two uses, is
// logged and shown once.
func (b *Board) Set(kind Kind, subject, message string) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	_, raised := b.messages[key{kind, subject}]
	if !raised && !slices.Contains(slices.Collect(maps.Values(b.messages)), message) {
		b.write(Warning{kind, message})
	}
	b.messages[key{kind, subject}] = message
}

// Clear removes a warning, and reports whether it was raised.
func (b *Board) Clear(kind Kind, subject string) bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	_, raised := b.messages[key{kind, subject}]
	delete(b.messages, key{kind, subject})
	return raised
}

// Merge returns all warnings of the node. The warnings in derived, which the caller has computed
// from the node's present state, come first. The warnings that were raised with Set follow, ordered
// by kind and subject. Merge logs the derived warnings that are new.
func (b *Board) Merge(derived []Warning) []Warning {
	if b == nil {
		return derived
	}
	b.logNew(derived)
	return b.appendOwn(slices.Clone(derived))
}

func (b *Board) logNew(derived []Warning) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, w := range derived {
		if _, ok := b.logged[w.Kind]; !ok {
			b.write(w)
		}
		b.logged[w.Kind] = time.Time{}
	}
	for kind, absentSince := range b.logged {
		switch {
		case slices.ContainsFunc(derived, func(w Warning) bool { return w.Kind == kind }):
		case absentSince.IsZero():
			b.logged[kind] = time.Now()
		case time.Since(absentSince) > relogAfter:
			delete(b.logged, kind)
		}
	}
}

func (b *Board) appendOwn(all []Warning) []Warning {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, k := range slices.SortedFunc(maps.Keys(b.messages), func(x, y key) int {
		return cmp.Or(cmp.Compare(x.kind, y.kind), cmp.Compare(x.subject, y.subject))
	}) {
		if w := (Warning{k.kind, b.messages[k]}); !slices.Contains(all, w) {
			all = append(all, w)
		}
	}
	return all
}

// Messages returns the messages of the warnings that were raised with Set.
func (b *Board) Messages() (messages []string) {
	for _, w := range b.appendOwn(nil) {
		messages = append(messages, w.Message)
	}
	return messages
}

func (b *Board) write(w Warning) { b.log.Warn(w.Message, "warning", string(w.Kind)) }
