package application

import (
	"maps"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/service/exact"
)

// An operation's features (Operation.features) list the fields of its input. They do not show which
// struct each field is in, the width of a number or the length of an array. So a release also
// announces the exact.Shape of each write's input, and a write enters the log only if it fits the
// shapes of all members.
//
// A release announces a shape as an extra key of release.Operations, with an empty list of
// features. Nodes of drystone 0.12 and older store such a key, and otherwise ignore it. They
// announce no shapes, so only the check of the features protects them from a write that they cannot
// decode.

// shapePrefix begins each key that holds a shape. The name of an operation cannot have a space.
const shapePrefix = "shape of "

// shapeKey returns the key that announces the shape of the operation's input.
func (o *Operation) shapeKey() string { return shapePrefix + o.Name + " " + o.shape }

// shapesIn returns the input shapes of the named operation. It takes them from the keys of
// operations, a map like release.Operations.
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

// shapeTest reports whether a release whose input type has the given shape can decode the inputs in
// question, such as the input of one call, or every possible input.
type shapeTest func(exact.Shape) bool

// passes reports whether the test passes for every input shape that is recorded in operations for
// the named operation. It skips a shape that equals own, the shape to compare with, and a shape
// that only a later release of drystone can parse.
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

// allPass reports whether the test passes for the shapes of o's input that the members have now,
// and for the shapes that they had when the cluster last enabled features. The earlier shapes count
// because a node may be rolled back to a release that has them.
func (r *releases) allPass(members []uint64, o *Operation, test shapeTest) bool {
	return test.passes(r.Begun, o.Name, o.shape) &&
		len(r.membersFailing(members, o.Name, o.shape, test)) == 0
}

// acceptsEveryInput reports whether a release whose input type has the shape other can decode every
// possible input of the operation. It is a shapeTest.
func (o *Operation) acceptsEveryInput(other exact.Shape) bool {
	changes := o.input.Shape().ChangesTo(other)
	return len(changes.Refused) == 0 && len(changes.Split) == 0
}

// describeShapeMismatch is like describeMismatch, but compares the shapes of the members' inputs,
// which show further differences, such as a narrower number.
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
