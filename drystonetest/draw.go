package drystonetest

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
)

// drawer draws values of any type.
type drawer struct {
	*rand.Rand
	now  time.Time
	seen map[reflect.Type][]reflect.Value // in results, and in inputs that were taken
	sets []reflect.Value                  // the structs among them
}

func newDrawer(r *rand.Rand) drawer {
	return drawer{Rand: r, now: Began(), seen: map[reflect.Type][]reflect.Value{}}
}

// value returns a pointer to a value of a type, as a caller can send it. A type with a form of its
// own, such as an enum, may have none for most values; then it may be the zero value.
func (d *drawer) value(t reflect.Type) any {
	for range tries {
		p := reflect.New(t)
		d.fill(p.Elem(), 0)
		if in := sent(p); in != nil {
			return in
		}
	}
	return reflect.New(t).Interface()
}

// sent returns what a node gets when a caller sends the value at p; nil: it gets nothing.
func sent(p reflect.Value) any {
	defer func() { _ = recover() }()
	in := reflect.New(p.Type().Elem()).Interface()
	text, err := jsonvalue.WriteInput(p.Interface())
	if err != nil || jsonvalue.Read(text, in) != nil {
		return nil
	}
	return in
}

const (
	seenMost  = 32
	depthMost = 4
)

var longText = strings.Repeat("long", 65)

func (d *drawer) fill(v reflect.Value, depth int) {
	if seen := d.seen[v.Type()]; len(seen) > 0 && d.IntN(2) == 0 {
		v.Set(seen[len(seen)-1-d.IntN(1+d.IntN(len(seen)))])
		return
	}
	switch v.Interface().(type) {
	case time.Duration:
		v.SetInt(int64(mostly(d, []time.Duration{time.Duration(d.IntN(20)) * time.Second / 4},
			time.Millisecond, time.Minute, 61*time.Minute, 25*time.Hour, -time.Second)))
		return
	case json.RawMessage:
		v.SetBytes([]byte([]string{`null`, `1`, `"a"`, `[1,"b"]`, `{"a":1}`, `{"b":{"c":[]}}`}[d.IntN(6)]))
		return
	case time.Time:
		at := d.now.Add(time.Duration(d.IntN(40)-10) * time.Second / 2) // most pass soon, or just have
		if d.IntN(4) == 0 {
			at = time.Unix(int64(d.IntN(2_000_000_000)), 0).UTC()
		}
		v.Set(reflect.ValueOf(at))
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(d.IntN(2) == 0)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(mostly(d, []int64{0, 1, 1, 2, 3, 5, 10, 100, -1, -7}, 1001, 1_000_001))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(mostly(d, []uint64{0, 1, 1, 2, 3, 5, 10, 100}, 1001, 1_000_001))
	case reflect.Float32, reflect.Float64:
		v.SetFloat([]float64{0, 1, 0.1, -2.5, 1e9}[d.IntN(5)])
	case reflect.String:
		v.SetString(mostly(d, []string{"a", "b", "c", "d", "anna", "zoë", "two words", ""},
			"Anna", " a ", "a/b", "/a", "a.b", "7", "a@example.com", longText))
	case reflect.Pointer:
		if depth < depthMost && d.IntN(4) > 0 {
			v.Set(reflect.New(v.Type().Elem()))
			d.fill(v.Elem(), depth+1)
		}
	case reflect.Slice:
		if n := d.IntN(4); depth < depthMost && n > 0 {
			v.Set(reflect.MakeSlice(v.Type(), n, n))
			d.each(v, depth)
		}
	case reflect.Array:
		d.each(v, depth)
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for n := d.IntN(4); n > 0 && depth < depthMost; n-- {
			key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			d.fill(key, depth+1)
			d.fill(value, depth+1)
			v.SetMapIndex(key, value)
		}
	case reflect.Struct:
		d.fields(v, depth)
		d.together(v)
	}
}

// mostly draws a usual value, and now and then a rare one, which may be beyond a limit.
func mostly[T any](d *drawer, usual []T, rare ...T) T {
	if d.IntN(8) == 0 {
		return rare[d.IntN(len(rare))]
	}
	return usual[d.IntN(len(usual))]
}

// fields fills a struct. Like people, it often leaves fields out: some exclude each other. A field
// may have its example, or a word of its help, which tends to name the choices.
func (d *drawer) fields(v reflect.Value, depth int) {
	sparse, usual := d.IntN(2) == 0, d.IntN(4) == 0
	for i := range v.NumField() {
		f, of := v.Field(i), v.Type().Field(i)
		words := strings.Fields(of.Tag.Get("help"))
		switch {
		case of.Anonymous && f.Kind() == reflect.Struct && !f.CanSet():
			d.fields(f, depth)
		case !f.CanSet() || of.Tag.Get("json") == "-": // it cannot be sent
		case of.Tag.Get("example") != "" && (usual || d.IntN(3) == 0):
			// Example has checked that it can be read.
			_ = jsonvalue.Read(jsonvalue.Example(of), f.Addr().Interface())
		case sparse && d.IntN(2) == 0:
		case f.Kind() == reflect.String && len(words) > 0 && d.IntN(6) == 0:
			f.SetString(strings.Trim(words[d.IntN(len(words))], `.,;:()"'`))
		default:
			d.fill(f, depth+1)
		}
	}
}

// together may take the fields that a struct has in common with an earlier result all from that
// one: whoever is done with a job names it together with its lease.
func (d *drawer) together(v reflect.Value) {
	if len(d.sets) == 0 || d.IntN(2) == 0 {
		return
	}
	from := d.sets[len(d.sets)-1-d.IntN(1+d.IntN(len(d.sets)))] // older ones are often out of date
	for _, wanted := range reflect.VisibleFields(v.Type()) {
		to, err := v.FieldByIndexErr(wanted.Index)
		field, found := from.Type().FieldByName(wanted.Name)
		if err != nil || !found || !to.CanSet() || field.Type != to.Type() || wanted.Anonymous ||
			d.IntN(6) == 0 {
			continue
		}
		if f, err := from.FieldByIndexErr(field.Index); err == nil { // or it is in a nil pointer
			to.Set(f)
		}
	}
}

func (d *drawer) each(v reflect.Value, depth int) {
	for i := range v.Len() {
		d.fill(v.Index(i), depth+1)
	}
}

// learn takes the values of a result, such as the number of a lease. Later inputs may need them.
func (d *drawer) learn(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			d.learn(v.Elem())
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			return
		}
		if d.sets = append(d.sets, v); len(d.sets) > seenMost {
			d.sets = d.sets[1:]
		}
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				d.learn(v.Field(i))
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range min(v.Len(), 4) {
			d.learn(v.Index(i))
		}
	case reflect.String, reflect.Int, reflect.Int32, reflect.Int64, reflect.Uint, reflect.Uint32,
		reflect.Uint64:
		t := v.Type()
		d.seen[t] = slices.DeleteFunc(d.seen[t], v.Equal)
		if d.seen[t] = append(d.seen[t], v); len(d.seen[t]) > seenMost {
			d.seen[t] = d.seen[t][1:]
		}
	}
}
