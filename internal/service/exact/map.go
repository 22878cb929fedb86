package exact

import (
	"iter"
	"reflect"
	"strings"
	"unsafe"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
)

// Map is an ordered map that is copied in constant time: a copy made by Type.Copy shares all that
// neither side has changed since. Assignment makes no copy, as with Go's own maps. Keys are
// numbers, texts, times, and arrays and structs of them, in the order of their fields. The zero Map
// is empty and ready.
//
// Values belong to the Map: one that is changed in place, through a pointer or a slice in it, is
// changed in copies, too.
type Map[K comparable, V any] struct{ rows *rows[V] }

type rows[V any] struct {
	btree.Map[string, V]
	frozen bool    // it has a copy, and does not change any more
	inner  []inner // the Maps in a value
}

// Len returns the number of keys.
func (m *Map[K, V]) Len() int {
	if m.rows == nil {
		return 0
	}
	return btree.Len(&m.rows.Map)
}

// IsEmptyMap reports whether v, which may come from an unexported field, is a Map without keys.
func IsEmptyMap(v reflect.Value) bool {
	t := v.Type()
	if t.PkgPath() != reflect.TypeFor[inner]().PkgPath() || !strings.HasPrefix(t.Name(), "Map[") {
		return false
	}
	rows := v.Field(0).UnsafePointer()
	return reflect.NewAt(t, unsafe.Pointer(&rows)).Interface().(interface{ Len() int }).Len() == 0
}

// Get returns the value of k, and whether there is one.
func (m *Map[K, V]) Get(k K) (v V, found bool) {
	if m.rows == nil {
		return v, false
	}
	return btree.Get(&m.rows.Map, textOf(k))
}

// Set gives k the value v.
func (m *Map[K, V]) Set(k K, v V) { m.set(textOf(k), v) }

func (m *Map[K, V]) set(text string, v V) {
	rows := m.own()
	if len(rows.inner) > 0 {
		v = *freeze(rows.inner, &v)
	}
	btree.Set(&rows.Map, text, v)
}

// Delete removes k, and reports whether it was there.
func (m *Map[K, V]) Delete(k K) bool {
	if m.rows == nil {
		return false
	}
	return btree.Delete(&m.own().Map, textOf(k))
}

// Clone returns a Map with the same content, in constant time. Changes of either leave the other
// as it is.
func (m *Map[K, V]) Clone() Map[K, V] {
	m.Copied()
	return *m
}

// All yields every key with its value, in ascending order. It shows the map as it was when the
// loop began, also if the loop changes it.
func (m *Map[K, V]) All() iter.Seq2[K, V] {
	return m.walk(func(r *rows[V]) iter.Seq2[string, V] { return btree.All(&r.Map) })
}

// From yields the keys from k on, as All does.
func (m *Map[K, V]) From(k K) iter.Seq2[K, V] {
	return m.walk(func(r *rows[V]) iter.Seq2[string, V] { return btree.From(&r.Map, textOf(k)) })
}

// Backward yields every key with its value, in descending order, as All does.
func (m *Map[K, V]) Backward() iter.Seq2[K, V] {
	return m.walk(func(r *rows[V]) iter.Seq2[string, V] { return btree.Backward(&r.Map) })
}

// BackwardFrom yields the keys from k on in descending order, as All does.
func (m *Map[K, V]) BackwardFrom(k K) iter.Seq2[K, V] {
	return m.walk(func(r *rows[V]) iter.Seq2[string, V] {
		return btree.BackwardFrom(&r.Map, textOf(k))
	})
}

// Rank returns how many keys are below k.
func (m *Map[K, V]) Rank(k K) int {
	if m.rows == nil {
		return 0
	}
	return btree.Rank(&m.rows.Map, textOf(k))
}

// At returns the key that has rank keys below it, with its value, and whether there is one.
func (m *Map[K, V]) At(rank int) (k K, v V, found bool) {
	if rank < 0 || rank >= m.Len() {
		return k, v, false
	}
	text, v, _ := btree.At(&m.rows.Map, rank)
	return keyFrom[K](text), v, true
}

func (m *Map[K, V]) walk(how func(*rows[V]) iter.Seq2[string, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		if m.rows == nil {
			return
		}
		view := m.rows
		if !view.frozen { // a frozen one may be read elsewhere at the same time
			view.frozen = true
		}
		for text, v := range how(view) {
			if !yield(keyFrom[K](text), v) {
				return
			}
		}
	}
}

// own returns rows that may be changed.
func (m *Map[K, V]) own() *rows[V] {
	switch {
	case m.rows == nil:
		m.rows = &rows[V]{inner: innerOf(reflect.TypeFor[V]())}
	case m.rows.frozen:
		m.rows = &rows[V]{Map: btree.Fork(&m.rows.Map), inner: m.rows.inner}
	}
	return m.rows
}

// textOf is the text of a key.
func textOf[K comparable](k K) string {
	if text, ok := any(k).(string); ok {
		return text
	}
	return mustKey[K]().of(reflect.ValueOf(&k).Elem())
}

func keyFrom[K comparable](text string) K {
	var k K
	if at, ok := any(&k).(*string); ok {
		*at = text
		return k
	}
	return mustKey[K]().read(text).Interface().(K)
}

// A Map is a Part.

// ExactKind is that of a Map with such keys. It fails if they are none.
func (m *Map[K, V]) ExactKind(path string) (string, error) {
	k, err := keyOf(reflect.TypeFor[K](), path)
	if err != nil {
		return "", err
	}
	return kindMap + k.kind(), nil
}

// ExactKey is the type of its keys.
func (m *Map[K, V]) ExactKey() reflect.Type { return reflect.TypeFor[K]() }

// ExactValue is the type of its values.
func (m *Map[K, V]) ExactValue() reflect.Type { return reflect.TypeFor[V]() }

// ExactZero says that it is empty.
func (m *Map[K, V]) ExactZero() bool { return m.Len() == 0 }

// Encode writes it.
func (m *Map[K, V]) Encode(e *Encoder) {
	e.uint(uint64(m.Len()))
	if m.rows == nil {
		return
	}
	row := mustType[V]()
	for text, v := range btree.All(&m.rows.Map) {
		e.text(text)
		row.encode(e, reflect.ValueOf(&v).UnsafePointer())
	}
}

// Decode reads it.
func (m *Map[K, V]) Decode(d *Decoder) {
	row, key, last := mustType[V](), mustKey[K](), ""
	length := d.Uvarint()
	for i := uint64(0); i < length && d.Err() == nil; i++ {
		text := d.String()
		var v V
		row.decode(d, reflect.ValueOf(&v).UnsafePointer())
		if _, ok := d.key(key, text); !ok || i > 0 && text <= last {
			d.malformed()
			return
		}
		m.set(text, v)
		last = text
	}
}

// Copied lets neither side change what both have.
func (m *Map[K, V]) Copied() {
	if m.rows != nil && !m.rows.frozen { // frozen rows may be read elsewhere at the same time
		m.rows.frozen = true
	}
}

// Rebuild replaces its rows by new ones, whose values change has seen.
func (m *Map[K, V]) Rebuild(change func(unsafe.Pointer)) {
	old := m.rows
	if m.rows = nil; old == nil {
		return
	}
	for text, v := range btree.All(&old.Map) {
		change(unsafe.Pointer(&v))
		m.set(text, v)
	}
}

// Differ says where it differs from another.
func (m *Map[K, V]) Differ(met *Pairs, other any) (path string, yes bool) {
	o := other.(*Map[K, V])
	if m.rows == o.rows { // one is a copy of the other, and neither has changed since
		return "", false
	}
	row, key := mustType[V](), mustKey[K]()
	theirs, stop := iter.Pull2(o.All())
	defer stop()
	for k, v := range m.All() {
		text := textOf(k)
		other, w, there := theirs()
		if !there || textOf(other) != text {
			return key.place(text), true
		}
		if path, yes := row.differ(met, reflect.ValueOf(&v).UnsafePointer(),
			reflect.ValueOf(&w).UnsafePointer()); yes {
			return key.place(text) + path, true
		}
	}
	if k, _, more := theirs(); more {
		return key.place(textOf(k)), true
	}
	return "", false
}
