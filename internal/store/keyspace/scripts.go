package keyspace

import (
	"iter"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// The bounds of the stored scripts also bound the memory of their compiled forms. Scripts do not
// count towards the quota, so a worker can load its own into a full store. Changing a bound needs
// a cluster version.
const (
	// MaxScriptBytes bounds the ScriptSize of one text.
	MaxScriptBytes = 1 << 20
	// MaxScriptsBytes bounds that of all texts, with ScriptOverhead for each.
	MaxScriptsBytes = 2 << 20
	// ScriptOverhead is what a script counts besides its text.
	ScriptOverhead = 128
)

// ScriptTokenBytes is the least that ScriptSize counts for a word or a punctuation mark. Ordinary
// code is about that dense, and each may take 100 bytes when it is compiled.
const ScriptTokenBytes = 6

// ScriptSize returns what a text counts towards the bounds: its length, or more if it is dense.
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
	Compiled     any // follows from Text; nil after Read
}

// scripts has the scripts, which all databases share. Each change forks the maps, so a copy of the
// struct never changes.
type scripts struct {
	byNumber btree.Map[uint64, *Script] // oldest first
	numbers  btree.Map[string, uint64]  // by digest
	last     uint64
	bytes    int
	hash     uint64
}

// Script returns the script with a digest, or nil.
func (d *Databases) Script(digest string) *Script {
	number, _ := btree.Get(&d.scripts.numbers, digest)
	script, _ := btree.Get(&d.scripts.byNumber, number)
	return script
}

// AllScripts yields the scripts with their numbers, oldest first.
func (d *Databases) AllScripts() iter.Seq2[uint64, *Script] {
	return btree.All(&d.scripts.byNumber)
}

// ScriptCount returns the number of scripts.
func (d *Databases) ScriptCount() int { return btree.Len(&d.scripts.numbers) }

// StoreScript makes a script the newest, and drops the oldest ones beyond MaxScriptsBytes.
func (d *Databases) StoreScript(script *Script) {
	s := &d.scripts
	s.byNumber, s.numbers = btree.Fork(&s.byNumber), btree.Fork(&s.numbers)
	if number, found := btree.Get(&s.numbers, script.Digest); found {
		s.remove(number)
	}
	for s.add(s.last+1, script); s.bytes > MaxScriptsBytes; {
		oldest, _, _ := btree.Min(&s.byNumber)
		s.remove(oldest)
	}
}

// FlushScripts drops all scripts.
func (d *Databases) FlushScripts() { d.scripts = scripts{} }

func (s *scripts) add(number uint64, script *Script) {
	btree.Set(&s.byNumber, number, script)
	btree.Set(&s.numbers, script.Digest, number)
	s.count(number, script, 1)
	s.last = number
}

func (s *scripts) remove(number uint64) {
	script, _ := btree.Get(&s.byNumber, number)
	btree.Delete(&s.byNumber, number)
	btree.Delete(&s.numbers, script.Digest)
	s.count(number, script, -1)
}

func (s *scripts) count(number uint64, script *Script, times int) {
	const seed = 0x6c7561 // "lua"
	hash := statemachine.HashString(statemachine.Mix(seed, number), script.Digest)
	s.hash += uint64(times) * statemachine.HashString(hash, script.Text)
	s.bytes += times * (ScriptSize(script.Text) + ScriptOverhead)
}

func (s *scripts) write(w *codec.Writer) {
	for number, script := range btree.All(&s.byNumber) {
		w.Byte(byte(scriptsTag))
		w.Uvarint(number)
		w.String(script.Digest)
		w.String(script.Text)
	}
}

func (s *scripts) readOne(r *codec.Reader) {
	number, script := r.Uvarint(), &Script{Digest: r.String(), Text: r.String()}
	if _, found := btree.Get(&s.numbers, script.Digest); found || number <= s.last {
		r.Fail(errContradiction)
	}
	s.add(number, script)
}
