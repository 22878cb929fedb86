package keyspace

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// The limits on stored scripts also limit the memory of their compiled forms. Scripts do not count
// towards the quota, so a worker can load its scripts into a full store. Changing a limit needs a
// cluster version.
const (
	// MaxScriptBytes bounds the ScriptSize of one text.
	MaxScriptBytes = 1 << 20
	// MaxScriptsBytes bounds the total ScriptSize of the scripts from EVAL, plus ScriptOverhead for
	// each. Before api.ScriptUsesSince it bounds all scripts.
	MaxScriptsBytes = 2 << 20
	// MaxLoadedScriptsBytes is like MaxScriptsBytes, for the scripts from SCRIPT LOAD.
	MaxLoadedScriptsBytes = 8 << 20
	// ScriptOverhead is the number of bytes that a script counts besides its text.
	ScriptOverhead = 128
)

// ScriptTokenBytes is the minimum that ScriptSize counts for a token: a word or a punctuation mark.
// Ordinary code has about that many bytes for each token, and a token may take 100 bytes when it is
// compiled.
const ScriptTokenBytes = 6

// ScriptSize returns the size of a script for the limits above: its length, or ScriptTokenBytes for
// each token if that is more.
func ScriptSize[T string | []byte](text T) int {
	tokens, inWord := 0, false
	for i := range len(text) {
		b := text[i]
		isWord := 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z' || '0' <= b && b <= '9' || b == '_'
		if b > ' ' && b <= '~' && !(isWord && inWord) {
			tokens++
		}
		inWord = isWord
	}
	return max(len(text), ScriptTokenBytes*tokens)
}

// scriptsTag precedes the scripts in a snapshot, after all databases.
const scriptsTag Type = 21

// Script is a Lua script. It does not change once other goroutines can see it.
type Script struct {
	Digest, Text string
	Compiled     any // compiled from Text; nil after Read
}

// scripts holds the stored Lua scripts, which all databases share.
type scripts struct {
	byDigest          btree.Map[string, storedScript]
	loaded, evaluated scriptQueue
	clock             uint64 // rises with each script that is stored or used
	overflowed        bool   // a loaded script was dropped since the last flush
	sum               uint64 // the sum of the scripts' hashes
	epoch             uint64 // see undo.go
}

// storedScript is a script with the values of scripts.clock at which it was stored and last used.
type storedScript struct {
	*Script
	stored, used uint64
	queued       uint64 // its key in its queue; differs between nodes
	evaluated    bool   // it is from EVAL, and was never loaded
}

// scriptQueue orders scripts for eviction, least recently used first. Using a script does not move
// it in the queue, which avoids an allocation. It is requeued by the time of its last use only when
// it reaches the front.
type scriptQueue struct {
	digests btree.Map[uint64, string]
	bytes   int
}

// Script returns the script with a digest, or nil.
func (d *Databases) Script(digest string) *Script {
	script, _ := btree.Get(&d.scripts.byDigest, digest)
	return script.Script
}

// AllScripts yields the scripts.
func (d *Databases) AllScripts(yield func(*Script) bool) {
	btree.All(&d.scripts.byDigest)(func(_ string, s storedScript) bool { return yield(s.Script) })
}

// ScriptCount returns the number of scripts.
func (d *Databases) ScriptCount() int { return btree.Len(&d.scripts.byDigest) }

// DroppedLoadedScripts reports whether MaxLoadedScriptsBytes was exceeded since the last flush.
func (d *Databases) DroppedLoadedScripts() bool { return d.scripts.overflowed }

// StoreScript stores a script from SCRIPT LOAD if loaded is true, and otherwise from EVAL. If the
// scripts of that kind then exceed their limit, it evicts the least recently used ones.
func (e *Editor) StoreScript(script *Script, loaded bool) {
	s, hasKinds := &e.scripts, e.Rules.ScriptLRU
	s.save(e.undo)
	if old, found := btree.Get(&s.byDigest, script.Digest); found {
		s.remove(old)
	}
	s.clock++
	s.add(storedScript{Script: script, stored: s.clock, used: s.clock, evaluated: hasKinds && !loaded})
	switch {
	case !hasKinds:
		s.evict(&s.loaded, MaxScriptsBytes)
	case !loaded:
		s.evict(&s.evaluated, MaxScriptsBytes)
	case s.loaded.bytes > MaxLoadedScriptsBytes:
		s.evict(&s.loaded, MaxLoadedScriptsBytes)
		s.overflowed = true
	}
}

// UseScript makes a script the most recently used, if it is stored. It does nothing in a query.
func (e *Editor) UseScript(digest string) {
	s, u := &e.scripts, e.undo
	if !e.Rules.ScriptLRU || !e.Logged {
		return
	}
	script, found := btree.Get(&s.byDigest, digest)
	if !found || script.used == s.clock {
		return
	}
	if u.isFull() {
		s.save(u)
	} else if u.needs(s.epoch) {
		r := u.add(s.epoch, 0, revertUse)
		r.target, r.key, r.a = s, script.Digest, script.used
	}
	s.clock++
	s.setUsed(script, s.clock)
}

func revertUse(r *undoRecord) {
	s := r.target.(*scripts)
	script, _ := btree.Get(&s.byDigest, r.key)
	s.clock--
	s.setUsed(script, r.a)
}

func (s *scripts) setUsed(script storedScript, used uint64) {
	s.sum -= script.hashOfUse()
	script.used = used
	s.sum += script.hashOfUse()
	btree.Set(&s.byDigest, script.Digest, script)
}

// FlushScripts drops all scripts.
func (d *Databases) FlushScripts() {
	d.scripts.save(d.undo)
	d.scripts = scripts{epoch: d.scripts.epoch}
}

// save makes a rollback restore the whole table.
func (s *scripts) save(u *undoLog) {
	if u.needs(s.epoch) {
		old := *s
		u.add(s.epoch, 0, func(*undoRecord) { *s = old })
		s.fork()
		s.epoch = u.epoch
	}
}

// fork makes later changes copy-on-write, so that they do not affect earlier copies of s.
func (s *scripts) fork() {
	s.byDigest = btree.Fork(&s.byDigest)
	s.loaded.digests = btree.Fork(&s.loaded.digests)
	s.evaluated.digests = btree.Fork(&s.evaluated.digests)
}

func (s *scripts) evict(q *scriptQueue, maxBytes int) {
	for q.bytes > maxBytes {
		_, digest, _ := btree.Min(&q.digests)
		if script, _ := btree.Get(&s.byDigest, digest); script.used == script.queued {
			s.remove(script)
		} else {
			btree.Delete(&q.digests, script.queued)
			s.enqueue(script)
		}
	}
}

func (s *scripts) queueOf(script storedScript) *scriptQueue {
	if script.evaluated {
		return &s.evaluated
	}
	return &s.loaded
}

func (s *scripts) enqueue(script storedScript) {
	script.queued = script.used
	btree.Set(&s.queueOf(script).digests, script.queued, script.Digest)
	btree.Set(&s.byDigest, script.Digest, script)
}

func (s *scripts) add(script storedScript) {
	s.enqueue(script)
	s.count(script, 1)
}

func (s *scripts) remove(script storedScript) {
	btree.Delete(&s.queueOf(script).digests, script.queued)
	btree.Delete(&s.byDigest, script.Digest)
	s.count(script, -1)
}

func (s *scripts) count(script storedScript, times int) {
	const seed = 0x6c7561 // "lua"
	hash := statemachine.HashString(statemachine.Mix(seed, script.stored), script.Digest)
	s.sum += uint64(times) * (statemachine.HashString(hash, script.Text) + script.hashOfUse())
	s.queueOf(script).bytes += times * (ScriptSize(script.Text) + ScriptOverhead)
}

// hasUse reports whether a script has eviction state that cluster version 5 does not record: it
// came only from EVAL, or it was used after it was stored.
func (s storedScript) hasUse() bool { return s.evaluated || s.used != s.stored }

func (s storedScript) hashOfUse() uint64 {
	if !s.hasUse() {
		return 0
	}
	seed := uint64(0x6c6f6164) // "load"
	if s.evaluated {
		seed = 0x6576616c // "eval"
	}
	return statemachine.Mix(statemachine.Mix(seed, s.stored), s.used)
}

func (s *scripts) hash() uint64 {
	if s.overflowed {
		return ^s.sum
	}
	return s.sum
}

// format returns the lowest format of a snapshot that can hold the scripts.
func (s *scripts) format() (format byte) {
	for _, script := range btree.All(&s.byDigest) {
		if format = dictsFormat; script.hasUse() || s.overflowed {
			return usesFormat
		}
	}
	return format
}

func (s *scripts) write(w *codec.Writer, format byte) {
	var all []storedScript
	for _, script := range btree.All(&s.byDigest) {
		all = append(all, script)
	}
	slices.SortFunc(all, func(a, b storedScript) int { return cmp.Compare(a.used, b.used) })
	for _, script := range all {
		w.Byte(byte(scriptsTag))
		w.Uvarint(script.used)
		w.String(script.Digest)
		w.String(script.Text)
		if format >= usesFormat {
			w.Uvarint(script.stored)
			w.Bool(script.evaluated)
		}
	}
}

func (s *scripts) readOne(r *codec.Reader, format byte) {
	script := storedScript{used: r.Uvarint(), Script: &Script{Digest: r.String(), Text: r.String()}}
	if script.stored = script.used; format >= usesFormat {
		script.stored, script.evaluated = r.Uvarint(), r.Bool()
	}
	if _, found := btree.Get(&s.byDigest, script.Digest); found || script.used <= s.clock {
		r.Fail(errContradiction)
	}
	s.add(script)
	// The snapshot does not store the clock. It equals the last use of the most recently used script,
	// which is read last and is never evicted.
	s.clock = script.used
}
