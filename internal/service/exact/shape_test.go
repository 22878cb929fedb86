package exact_test

import (
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/service/exact"
)

func shapeOf[T any]() exact.Shape {
	of, _ := exact.For[T]()
	return of.Shape()
}

func TestShapeChanges(t *testing.T) {
	type address struct{ City string }
	type older struct {
		From, To address
		Gone     bool
		Lines    []struct {
			Price float64
			Codes [2]int
			Count int
		}
		Rows struct{ rows exact.Map[int64, address] }
	}
	type later struct {
		From  address
		To    struct{ City, Street string }
		Lines []struct {
			Price float32
			Codes []int
			Count string
		}
		Rows struct{ rows exact.Map[int8, address] }
	}
	changes := shapeOf[older]().ChangesTo(shapeOf[later]())
	want := []string{
		"the field Gone is missing",
		"the field Rows has keys that are narrowed from int64 to int8",
		"the field Lines.Codes changes from an array of length 2 to a slice",
		"the field Lines.Count changes from an integer to a string",
		"the field Lines.Price is narrowed from float64 to float32",
	}
	slices.Sort(want)
	slices.Sort(changes.Refused)
	if !slices.Equal(changes.Refused, want) || !slices.Equal(changes.Split, []string{"To"}) ||
		changes.Merged != nil {
		t.Errorf("got %q", changes)
	}
}

// A node must survive any shape that another release announces, and any data beside it.
func FuzzShape(f *testing.F) {
	of, _ := exact.For[all]()
	a := &all{rows: map[place][]int{{1, "a"}: {1, 2}}, Pointer: &place{}, Kids: []*all{{N: 1}}}
	a.Same = a.Pointer
	f.Add(of.Shape().String(), of.Append(nil, a))
	f.Add(`[{"kind":"{","fields":{"N":7}}]`, of.Append(nil, a))
	f.Add(`[{"kind":"{","fields":{"N":1}},{"kind":"i","number":"int128"}]`, of.Append(nil, a))
	f.Fuzz(func(t *testing.T, text string, b []byte) {
		if of.Decode(b, new(all)) == nil && !of.Fits(b, of.Shape()) {
			t.Errorf("%x does not fit the shape of the type that decodes it", b)
		}
		if shape, ok := exact.ParseShape(text); ok {
			of.Fits(b, shape)
			of.Shape().ChangesTo(shape)
			shape.ChangesTo(of.Shape())
		}
	})
}
