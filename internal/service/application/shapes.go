package application

import (
	"maps"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/service/exact"
)

// The features of an operation name the fields of its input, but not the struct that each field is
// in, the width of a number or the length of an array. So a release also announces the exact.Shape
// of each write's input, and a write enters the log only if it fits the shapes of all members.
//
// A shape travels as a key of release.Operations that has no features. Nodes of drystone 0.12 and
// older store such a key, and otherwise ignore it. They announce no shapes, so only the features
// protect them.

// shapePrefix begins each key that holds a shape. The name of an operation cannot have a space.
const shapePrefix = "shape of "

// shapeKey returns the key that announces the shape of the operation's input.
func (o *Operation) shapeKey() string { return shapePrefix + o.Name + " " + o.shape }

// shapesIn returns the shapes of an operation's input that are among the keys of operations.
func shapesIn(operations map[string][]string, name string) (shapes []string) {
	prefix := shapePrefix + name + " "
	for key := range operations {
		if shape, ok := strings.CutPrefix(key, prefix); ok {
			shapes = append(shapes, shape)
		}
	}
	return shapes
}

// hasShapes reports whether a key of operations holds a shape.
func hasShapes(operations map[string][]string) bool {
	for key := range operations {
		if strings.HasPrefix(key, shapePrefix) {
			return true
		}
	}
	return false
}

// addShapes copies the shapes of all announced releases to operations.
func addShapes(operations map[string][]string, announced []release) {
	for _, r := range announced {
		for key := range r.Operations {
			if strings.HasPrefix(key, shapePrefix) {
				operations[key] = nil
			}
		}
	}
}

// shapeTest reports whether a release with the given shape of an input supports something.
type shapeTest func(exact.Shape) bool

// passes reports whether all shapes of an operation in operations pass the test. A shape that
// equals own passes without the test, and so does one that only a later drystone can parse.
func (test shapeTest) passes(operations map[string][]string, name, own string) bool {
	return !slices.ContainsFunc(shapesIn(operations, name), func(text string) bool {
		if text == own {
			return false
		}
		shape, ok := exact.ParseShape(text)
		return ok && !test(shape)
	})
}

// membersFailing returns the members whose shape of an operation's input fails the test.
func (r *releases) membersFailing(members []uint64, name, own string, test shapeTest) []uint64 {
	return slices.DeleteFunc(slices.Clone(members), func(node uint64) bool {
		return test.passes(r.Told[node].Operations, name, own)
	})
}

// allPass reports whether the test passes for the shapes of all members, and for those that the
// members had when the cluster last enabled features. A node may be rolled back to one of those.
func (r *releases) allPass(members []uint64, o *Operation, test shapeTest) bool {
	return test.passes(r.Begun, o.Name, o.shape) &&
		len(r.membersFailing(members, o.Name, o.shape, test)) == 0
}

// acceptsEveryInput is the shapeTest for all inputs of the operation.
func (o *Operation) acceptsEveryInput(other exact.Shape) bool {
	changes := o.input.Shape().ChangesTo(other)
	return len(changes.Refused) == 0 && len(changes.Split) == 0
}

// describeShapeMismatch is like describeMismatch, for the differences that only shapes show.
func (r *releases) describeShapeMismatch(members []uint64) string {
	for _, member := range members {
		for _, key := range slices.Sorted(maps.Keys(r.Told[member].Operations)) {
			rest, isShape := strings.CutPrefix(key, shapePrefix)
			if !isShape {
				continue
			}
			name, text, _ := strings.Cut(rest, " ")
			covers := func(other exact.Shape) bool {
				shape, ok := exact.ParseShape(text)
				return !ok || len(shape.ChangesTo(other).Refused) == 0
			}
			if nodes := r.membersFailing(members, name, text, covers); len(nodes) > 0 {
				return formatMismatch("all fields of "+name, nodes)
			}
		}
	}
	return ""
}
