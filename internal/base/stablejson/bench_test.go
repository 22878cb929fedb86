package stablejson

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"
)

// BenchmarkMarshal times this package beside encoding/json, on typical results of operations.
func BenchmarkMarshal(b *testing.B) {
	type row struct {
		ID    int
		Name  string
		Price float64
		Tags  []string
	}
	one := row{7, "a name of some length", 1.5, []string{"a", "b"}}
	var rows []row
	var times []time.Time
	counts := map[string]int{}
	for i := range 1000 {
		rows = append(rows, one)
		times = append(times, time.Unix(int64(i), 0).UTC())
		counts[strconv.Itoa(i)] = i
	}
	for _, c := range []struct {
		name  string
		value any
	}{
		{"number", new(12345)}, {"struct", &one}, {"structs", &rows}, {"map", &counts},
		{"times", &times}, {"string", new(strings.Repeat("some words ", 10_000))},
	} {
		run := func(name string, marshal func(any) ([]byte, error)) {
			b.Run(c.name+"/"+name, func(b *testing.B) {
				for b.Loop() {
					if _, err := marshal(c.value); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
		run("stablejson", Current.Marshal)
		run("json", json.Marshal)
	}
}
