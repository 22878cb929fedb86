package application

import (
	"reflect"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/service/exact"
)

// revision is one type in two releases.
type revision struct {
	*drafter
	root     *draft
	old, new reflect.Type

	// sharesInputs is like drafter.shares, for inputs. They come from JSON, so they share nothing
	// unless their UnmarshalJSON method makes them.
	sharesInputs bool
}

// edit changes a revision's draft, and sets its old and new type. It reports false if the draft has
// no place for the change.
type edit func(*revision) bool

// edits has an entry for each row of the table in the guide, by the beginning of that row.
var edits = map[string]edit{
	"add a field to a struct |": either(addField, replace(
		swap[chain, namedChain](), swap[exact.Map[string, row], exact.Map[string, namedRow]](),
	)),
	"reorder the fields": editStruct(2, func(_ *revision, s *draft) { slices.Reverse(s.fields) }),
	"rename a type": either(
		editStruct(0, func(r *revision, s *draft) { s.id = r.newID() }),
		replace(swap[string, label](), swap[int64, time.Duration]()),
	),
	"widen a number":         replace(widenings...),
	"narrow a number":        reversed(replace(widenings...)),
	"split a struct type":    either(split, replace(swap[chain, chainHead]())),
	"merge two struct types": reversed(either(splitAndShrink, splitExactly)),
	"change the type of one": splitShared,
	"remove a field":         editStruct(1, func(r *revision, s *draft) { r.takeField(s) }),
	"rename a field": either(
		editStruct(1, func(r *revision, s *draft) { pick(r.drafter, s.fields).name = unusedName(s) }),
		replace(swap[struct{ Audit }, struct{ Trail }]()),
	),
	"widen the elements": replace(swap[[]level, []uint16](), swap[[]byte, []uint32]()),
	"move a field":       moveField,
	"change a kind": replace(
		swap[int32, uint32](), swap[int64, string](), swap[string, []byte](),
		swap[int32, float64](), swap[bool, int8](), swap[[]int8, map[int8]int8](),
		swap[map[string]int8, exact.Map[string, int8]](), swap[map[int8]bool, map[uint8]bool](),
	),
	"add or remove a pointer": either(addPointer, reversed(addPointer)),
	"resize an array":         either(resize, reversed(resize)),
	"add or remove `AppendBinary`": replace(
		swap[plainPoint, ownPoint](), swap[ownSpot, plainPoint](), swap[ownPoint, ownSpot](),
	),
	"add a field to a struct that only embeds": replace(swap[stamp, namedStamp]()),
	"add or reorder fields in a struct that is the key": replace(
		swap[map[shortKey]bool, map[longKey]bool](), swap[map[longKey]bool, map[swappedKey]bool](),
		swap[exact.Map[shortKey, bool], exact.Map[longKey, bool]](),
	),
}

var widenings = [][2]reflect.Type{
	swap[int8, int32](), swap[int32, int64](), swap[int32, int](), swap[uint16, uint64](),
	swap[float32, float64](), swap[complex64, complex128](), swap[[2]uint8, [2]uint16](),
	swap[map[int8]bool, map[int64]bool](), swap[map[float32]bool, map[float64]bool](),
	swap[map[shortKey]bool, map[wideKey]bool](),
	swap[exact.Map[uint8, bool], exact.Map[uint32, bool]](),
}

func swap[Old, New any]() [2]reflect.Type { return [2]reflect.Type{typeOf[Old](), typeOf[New]()} }

func either(choices ...edit) edit {
	return func(r *revision) bool { return pick(r.drafter, choices)(r) }
}

func reversed(e edit) edit {
	return func(r *revision) bool {
		ok := e(r)
		r.old, r.new = r.new, r.old
		return ok
	}
}

// change records the types before and after a change of the draft.
func (r *revision) change(do func()) bool {
	r.old = r.root.build()
	do()
	r.new = r.root.build()
	return true
}

// slot returns a random place whose draft passes the test, or nil.
func (r *revision) slot(test func(*draft) bool) **draft {
	all := slices.DeleteFunc(slots(&r.root), func(s **draft) bool { return !test(*s) })
	if len(all) == 0 {
		return nil
	}
	return pick(r.drafter, all)
}

// replace puts the old type of a pair in the place of a leaf, and changes it to the new type. Other
// places keep their types, so the values share nothing.
func replace(pairs ...[2]reflect.Type) edit {
	return func(r *revision) bool {
		pair := pick(r.drafter, pairs)
		slot := r.slot(func(d *draft) bool { return d.leaf != nil })
		if slot == nil {
			return false
		}
		r.shares = false
		(*slot).leaf = pair[0]
		return r.change(func() { (*slot).leaf = pair[1] })
	}
}

func editStruct(minFields int, do func(*revision, *draft)) edit {
	return func(r *revision) bool {
		slot := r.slot(func(d *draft) bool {
			return d.kind == reflect.Struct && len(d.fields) >= minFields
		})
		return slot != nil && r.change(func() { do(r, *slot) })
	}
}

func unusedName(s *draft) string {
	for _, name := range fieldNames {
		if !hasField(s, name) {
			return name
		}
	}
	return "Z"
}

func hasField(s *draft, name string) bool {
	return slices.ContainsFunc(s.fields, func(f *draftField) bool { return f.name == name })
}

// giveField adds a field to s. It often has the name and the kind of a field in another struct.
func (r *revision) giveField(s *draft) {
	for _, slot := range slots(&r.root) {
		for _, f := range (*slot).fields {
			if f.of.leaf != nil && !hasField(s, f.name) && r.IntN(2) == 0 {
				s.fields = append(s.fields, &draftField{f.name, &draft{leaf: f.of.leaf}})
				return
			}
		}
	}
	r.structs = nil // the new field must not contain s
	s.fields = append(s.fields, &draftField{unusedName(s), r.drawType(r.IntN(2))})
}

func (r *revision) takeField(s *draft) *draftField {
	i := r.IntN(len(s.fields))
	f := s.fields[i]
	s.fields = slices.Delete(s.fields, i, i+1)
	return f
}

var addField = editStruct(0, (*revision).giveField)

func moveField(r *revision) bool {
	isMovable := func(f *draftField) bool { return f.of.leaf != nil }
	from := r.slot(func(d *draft) bool { return slices.ContainsFunc(d.fields, isMovable) })
	if from == nil {
		return false
	}
	source := *from
	i := slices.IndexFunc(source.fields, isMovable)
	to := r.slot(func(d *draft) bool {
		return d.kind == reflect.Struct && !hasField(d, source.fields[i].name)
	})
	return to != nil && r.change(func() {
		(*to).fields = append((*to).fields, source.fields[i])
		source.fields = slices.Delete(source.fields, i, i+1)
	})
}

// splitWith gives one of the places of a struct its own type, and then edits the two types.
func splitWith(r *revision, do func(original, copied *draft)) bool {
	places := map[*draft]int{}
	for _, slot := range slots(&r.root) {
		places[*slot]++
	}
	slot := r.slot(func(d *draft) bool { return d.kind == reflect.Struct && places[d] > 1 })
	if slot == nil {
		return false
	}
	r.shares = false
	return r.change(func() {
		original := *slot
		*slot = &draft{kind: reflect.Struct, id: r.newID(), fields: slices.Clone(original.fields)}
		do(original, *slot)
	})
}

func splitExactly(r *revision) bool { return splitWith(r, func(_, _ *draft) {}) }

func split(r *revision) bool {
	return splitWith(r, func(_, copied *draft) { r.giveField(copied) })
}

// splitAndShrink is the reverse of a merge of two structs with different fields.
func splitAndShrink(r *revision) bool {
	return splitWith(r, func(original, copied *draft) {
		for _, s := range []*draft{original, copied} {
			if len(s.fields) > 1 {
				r.takeField(s)
			}
		}
	})
}

// splitShared splits a struct between two fields whose values share a pointer or a Go map.
func splitShared(r *revision) bool {
	shared := r.drawStruct(2)
	kind := pick(r.drafter, []reflect.Kind{reflect.Pointer, reflect.Map})
	refer := func() *draft { return &draft{kind: kind, key: typeOf[string](), elem: shared} }
	r.root = &draft{kind: reflect.Struct, fields: []*draftField{{"A", refer()}, {"B", refer()}}}
	ok := split(r)
	r.shares = true
	r.sharesInputs = true
	return ok
}

func addPointer(r *revision) bool {
	slot := r.slot(func(*draft) bool { return true })
	return r.change(func() { *slot = &draft{kind: reflect.Pointer, elem: *slot} })
}

func resize(r *revision) bool {
	slot := r.slot(func(d *draft) bool { return d.kind == reflect.Array })
	return slot != nil && r.change(func() {
		if r.IntN(2) == 0 {
			(*slot).length++
		} else {
			(*slot).kind = reflect.Slice
		}
	})
}
