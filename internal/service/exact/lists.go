package exact

import (
	"bytes"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"
)

func (t *Type) make() unsafe.Pointer { return reflect.New(t.of).UnsafePointer() }

// A list, a table or bytes are written with their length and 1 more. 0 is for nil, which people and
// programs tell from empty.

func (d *Decoder) length() (n uint64, there bool) {
	n = d.Uvarint()
	return n - 1, n > 0
}

func (b *builder) bytes(t *Type, _ string) error {
	t.zero = func(p unsafe.Pointer) bool { return *(*[]byte)(p) == nil }
	t.encode = func(e *Encoder, p unsafe.Pointer) {
		all := *(*[]byte)(p)
		if all == nil {
			e.uint(0)
			return
		}
		e.uint(1)
		e.text(unsafe.String(unsafe.SliceData(all), len(all)))
	}
	t.decode = func(d *Decoder, p unsafe.Pointer) {
		switch d.Byte() {
		case 0:
		case 1:
			*(*[]byte)(p) = append([]byte{}, d.Bytes()...)
		default:
			d.malformed()
		}
	}
	t.copied = func(_ *copier, p unsafe.Pointer) { *(*[]byte)(p) = slices.Clone(*(*[]byte)(p)) }
	t.differ = func(_ *Pairs, p, q unsafe.Pointer) (string, bool) {
		a, b := *(*[]byte)(p), *(*[]byte)(q)
		return "", !bytes.Equal(a, b) || (a == nil) != (b == nil)
	}
	return nil
}

func (b *builder) list(t *Type, path string) error {
	item, err := b.build(t.of.Elem(), path+"[]")
	if err != nil {
		return err
	}
	t.parts = []*Type{item}
	list, size := t.of.Kind() == reflect.Slice, t.of.Elem().Size()
	nested := list && nests(t.of)
	// items are the first of a list, and how many there are.
	items := func(p unsafe.Pointer) (unsafe.Pointer, int) {
		if !list {
			return p, t.of.Len()
		}
		v := reflect.NewAt(t.of, p).Elem()
		return v.UnsafePointer(), v.Len()
	}
	t.zero = func(p unsafe.Pointer) bool {
		if list {
			return reflect.NewAt(t.of, p).Elem().IsNil()
		}
		for i := range t.of.Len() {
			if !item.zero(unsafe.Add(p, uintptr(i)*size)) {
				return false
			}
		}
		return true
	}
	if !list {
		t.vanishes = func(p unsafe.Pointer) bool {
			for i := range t.of.Len() {
				if !item.omitted(unsafe.Add(p, uintptr(i)*size)) {
					return false
				}
			}
			return true
		}
	}
	t.encode = func(e *Encoder, p unsafe.Pointer) {
		first, length := items(p)
		if list && reflect.NewAt(t.of, p).Elem().IsNil() {
			e.uint(0)
			return
		}
		e.uint(uint64(length) + 1)
		write := func() {
			for i := range length {
				item.encode(e, unsafe.Add(first, uintptr(i)*size))
			}
		}
		if nested {
			e.acyclic(t, first, length, write)
		} else {
			write()
		}
	}
	t.decode = func(d *Decoder, p unsafe.Pointer) {
		length, there := d.length()
		v := reflect.NewAt(t.of, p).Elem()
		switch {
		case !list && !there:
			d.mismatch("the stored value is a nil slice, but %s is an array", t.of)
			return
		case !list && length != uint64(t.of.Len()):
			d.mismatch("the stored list has the length %d, which %s does not have", length, t.of)
			return
		case !there:
			return
		case list: // it grows with what was read: the length is only a claim
			v.Set(reflect.MakeSlice(t.of, 0, int(min(length, 16))))
		}
		for i := 0; uint64(i) < length && d.Err() == nil; i++ {
			if list {
				v.Grow(1)
				v.SetLen(i + 1)
			}
			item.decode(d, v.Index(i).Addr().UnsafePointer())
		}
	}
	t.copied = func(c *copier, p unsafe.Pointer) {
		v := reflect.NewAt(t.of, p).Elem()
		if list && !v.IsNil() {
			original := span{met{v.UnsafePointer(), t, false}, v.Len()}
			if own, again := c.lists[original]; again {
				v.Set(own)
				return
			}
			own := reflect.MakeSlice(t.of, v.Len(), v.Len())
			if nested {
				c.lists[original] = own
			}
			reflect.Copy(own, v)
			v.Set(own)
		}
		if item.copied == nil {
			return
		}
		first, length := items(p)
		for i := range length {
			item.copied(c, unsafe.Add(first, uintptr(i)*size))
		}
	}
	t.differ = func(met *Pairs, p, q unsafe.Pointer) (string, bool) {
		a, n := items(p)
		b, m := items(q)
		if nested && n == m && n > 0 && met.again(pair{a, b, t, n}) {
			return "", false
		}
		for i := range min(n, m) {
			at := uintptr(i) * size
			if path, yes := item.differ(met, unsafe.Add(a, at), unsafe.Add(b, at)); yes {
				return "[" + strconv.Itoa(i) + "]" + path, true
			}
		}
		return "", n != m || list && t.zero(p) != t.zero(q)
	}
	return nil
}

// Pairs are what pointers point to in two values that are being compared. Each pair is compared
// once: it may be within itself, as in a list that goes both ways.
type Pairs struct {
	depth
	met map[pair]bool
}

type pair struct {
	a, b   unsafe.Pointer
	*Type      // of the pointers, slices or Go maps
	length int // of slices
}

func (p *Pairs) again(one pair) bool {
	if p.met == nil {
		p.met = map[pair]bool{}
	}
	again := p.met[one]
	p.met[one] = true
	return again
}

func (b *builder) pointer(t *Type, path string) error {
	to, err := b.build(t.of.Elem(), path)
	if err != nil {
		return err
	}
	t.parts = []*Type{to}
	t.zero = func(p unsafe.Pointer) bool { return *(*unsafe.Pointer)(p) == nil }
	t.encode = func(e *Encoder, p unsafe.Pointer) {
		e.reference(met{*(*unsafe.Pointer)(p), to, false})
	}
	t.decode = func(d *Decoder, p unsafe.Pointer) {
		*(*unsafe.Pointer)(p) = d.reference(to, false, func() unsafe.Pointer {
			target := to.make()
			index := len(d.met)
			d.met = append(d.met, met{target, to, false})
			to.decode(d, target)
			if to.zero(target) {
				d.markEmpty(index)
			}
			return target
		})
	}
	t.copied = func(c *copier, p unsafe.Pointer) {
		original := c.frozen.of(met{*(*unsafe.Pointer)(p), to, false})
		if original.at == nil || c.keeps(t) {
			return
		}
		own := c.made[original]
		if own == nil {
			own = to.make()
			c.made[original] = own // before what is in it, which may point back
			reflect.NewAt(to.of, own).Elem().Set(reflect.NewAt(to.of, original.at).Elem())
			if to.copied != nil {
				to.copied(c, own)
			}
		}
		*(*unsafe.Pointer)(p) = own
	}
	t.differ = func(met *Pairs, p, q unsafe.Pointer) (string, bool) {
		a, b := *(*unsafe.Pointer)(p), *(*unsafe.Pointer)(q)
		if a == nil || b == nil || a == b {
			return "", a != b
		}
		if met.again(pair{a, b, t, 0}) {
			return "", false // or it is found where they were met first
		}
		return to.differ(met, a, b)
	}
	return nil
}

// table makes the Type of a Go map. Its rows are written in the order of their keys.
func (b *builder) table(t *Type, path string) error {
	row, err := b.build(t.of.Elem(), path+"[]")
	if err != nil {
		return err
	}
	key, err := keyOf(t.of.Key(), path)
	if err != nil {
		return err
	}
	t.parts = []*Type{row}
	t.key = key
	at := func(p unsafe.Pointer) reflect.Value { return reflect.NewAt(t.of, p).Elem() }
	type entry struct {
		key   string
		value unsafe.Pointer
	}
	sorted := func(p unsafe.Pointer) []entry {
		v := at(p)
		all := make([]entry, 0, v.Len())
		for rows := v.MapRange(); rows.Next(); {
			value := reflect.New(t.of.Elem())
			value.Elem().Set(rows.Value())
			all = append(all, entry{key.of(rows.Key()), value.UnsafePointer()})
		}
		slices.SortFunc(all, func(a, b entry) int {
			if a.key != b.key {
				return strings.Compare(a.key, b.key)
			}
			var x, y Encoder // both are NaN, which Go's maps may hold many times
			row.encode(&x, a.value)
			row.encode(&y, b.value)
			return bytes.Compare(x.buffer, y.buffer)
		})
		return all
	}
	t.zero = func(p unsafe.Pointer) bool { return at(p).IsNil() }
	t.rows = func(e *Encoder, table unsafe.Pointer) {
		if e.anyOrder && row.copied == nil { // the length of a reference depends on the order
			v, value := at(unsafe.Pointer(&table)), reflect.New(t.of.Elem())
			e.uint(uint64(v.Len()) + 1)
			for rows := v.MapRange(); rows.Next(); {
				value.Elem().SetIterValue(rows)
				e.text(key.of(rows.Key()))
				row.encode(e, value.UnsafePointer())
			}
			return
		}
		all := sorted(unsafe.Pointer(&table))
		e.uint(uint64(len(all)) + 1)
		for _, one := range all {
			e.text(one.key)
			row.encode(e, one.value)
		}
	}
	nested := nests(t.of)
	t.encode = func(e *Encoder, p unsafe.Pointer) {
		switch table := at(p).UnsafePointer(); {
		case table == nil || e.extended || e.graph != nil:
			e.reference(met{table, t, true})
		case nested:
			e.acyclic(t, table, 0, func() { t.rows(e, e.copies.of(met{table, t, true}).at) })
		default:
			t.rows(e, e.copies.of(met{table, t, true}).at)
		}
	}
	readRows := func(d *Decoder, p unsafe.Pointer) {
		length, there := d.length()
		if !there {
			return
		}
		v, last := reflect.MakeMap(t.of), ""
		if d.extended {
			d.met = append(d.met, met{v.UnsafePointer(), t, true})
		}
		for i := uint64(0); i < length && d.Err() == nil; i++ {
			k := d.String()
			value := reflect.New(t.of.Elem())
			row.decode(d, value.UnsafePointer())
			read, ok := d.key(key, k)
			if !ok || i > 0 && (k < last || k == last && read.Equal(read)) { // NaN is not itself
				d.malformed()
				return
			}
			v.SetMapIndex(read, value.Elem())
			last = k
		}
		at(p).Set(v)
	}
	t.decode = func(d *Decoder, p unsafe.Pointer) {
		if !d.extended {
			readRows(d, p)
			return
		}
		*(*unsafe.Pointer)(p) = d.reference(t, true, func() unsafe.Pointer {
			readRows(d, p)
			return at(p).UnsafePointer()
		})
	}
	t.copied = func(c *copier, p unsafe.Pointer) {
		original := c.frozen.of(met{at(p).UnsafePointer(), t, true})
		if original.at == nil || c.keeps(t) {
			return
		}
		if own := c.made[original]; own != nil {
			*(*unsafe.Pointer)(p) = own
			return
		}
		*(*unsafe.Pointer)(p) = original.at
		own := reflect.MakeMapWithSize(t.of, at(p).Len())
		c.made[original] = own.UnsafePointer() // before its rows, which may refer to it
		for rows := at(p).MapRange(); rows.Next(); {
			value := reflect.New(t.of.Elem())
			value.Elem().Set(rows.Value())
			if row.copied != nil {
				row.copied(c, value.UnsafePointer())
			}
			own.SetMapIndex(rows.Key(), value.Elem())
		}
		at(p).Set(own)
	}
	t.differ = func(met *Pairs, p, q unsafe.Pointer) (string, bool) {
		if nested && met.again(pair{at(p).UnsafePointer(), at(q).UnsafePointer(), t, 0}) {
			return "", false
		}
		a, b := sorted(p), sorted(q)
		for i := range min(len(a), len(b)) {
			if a[i].key != b[i].key {
				return key.place(min(a[i].key, b[i].key)), true
			}
			if path, yes := row.differ(met, a[i].value, b[i].value); yes {
				return key.place(a[i].key) + path, true
			}
		}
		if len(a) != len(b) {
			longer := a
			if len(b) > len(a) {
				longer = b
			}
			return key.place(longer[min(len(a), len(b))].key), true
		}
		return "", at(p).IsNil() != at(q).IsNil()
	}
	return nil
}
