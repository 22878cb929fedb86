package bench

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Operation is a kind of request.
type Operation int

// The operations of a run. Push and Pop use one stack, Put and Get a random key.
const (
	Push Operation = iota
	Pop
	Put
	Get
	operationCount
)

var operationNames = []string{"push", "pop", "put", "get"}

func (o Operation) String() string { return operationNames[o] }

// Mix has the weight of each operation. The zero value sends only pushes.
type Mix [operationCount]int

// maxWeight is the largest weight of an operation. It bounds the length of the slice that Mix.cycle
// returns, which is the sum of the weights.
const maxWeight = 1000

// ParseMix parses a list such as "put=1,get=9". An operation without a weight has the weight 1.
func ParseMix(list string) (m Mix, _ error) {
	var given [operationCount]bool
	for item := range strings.SplitSeq(list, ",") {
		name, number, weighted := strings.Cut(item, "=")
		name = strings.TrimSpace(name)
		op := slices.Index(operationNames, strings.ToLower(name))
		if op < 0 {
			return Mix{}, fmt.Errorf("%q is not an operation: use push, pop, put or get, as in "+
				"put=1,get=9", name)
		}
		if given[op] {
			return Mix{}, fmt.Errorf("%s is given twice", Operation(op))
		}
		given[op], m[op] = true, 1
		if weighted {
			weight, err := strconv.Atoi(strings.TrimSpace(number))
			if err != nil || weight < 0 || weight > maxWeight {
				return Mix{}, fmt.Errorf("the weight of %s must be a whole number from 0 to %d",
					Operation(op), maxWeight)
			}
			m[op] = weight
		}
	}
	if m == (Mix{}) {
		return Mix{}, errors.New("at least one weight must be above 0")
	}
	return m, nil
}

// cycle returns the order in which a connection sends the operations, again and again. It spreads
// each operation evenly, by smooth weighted round-robin.
func (m Mix) cycle() []Operation {
	total := 0
	for _, weight := range m {
		total += weight
	}
	cycle := make([]Operation, total)
	var credit Mix
	for i := range cycle {
		for op, weight := range m {
			credit[op] += weight
		}
		cycle[i] = Operation(slices.Index(credit[:], slices.Max(credit[:])))
		credit[cycle[i]] -= total
	}
	return cycle
}
