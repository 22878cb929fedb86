package library

import "github.com/drystone-store/drystone/internal/store/lua"

func tableLibrary() lua.Fields {
	return lua.Fields{
		"concat":   lua.Func(tableConcat),
		"foreach":  lua.Func(tableForeach),
		"foreachi": lua.Func(tableForeachi),
		"getn":     lua.Func(func(s *lua.State) { s.Push(lua.Int(s.Len(s.CheckTable(1)))) }),
		"insert":   lua.Func(tableInsert),
		"maxn":     lua.Func(tableMaxn),
		"remove":   lua.Func(tableRemove),
		"setn":     lua.Func(tableSetn),
		"sort":     lua.Func(tableSort),
	}
}

func tableConcat(s *lua.State) {
	separator, t := s.OptString(2, ""), s.CheckTable(1)
	first, last, out := s.OptInt(3, 1), s.OptInt(4, s.Len(t)), newBuffer(s)
	for i := first; i <= last; i++ {
		v := s.GetInt(t, i)
		piece, ok := s.ToString(v)
		if !ok {
			s.Errorf("invalid value (%s) at index %d in table for 'concat'", v.Type(), i)
		}
		if i > first {
			out.write(separator)
		}
		out.write(piece)
	}
	s.Push(out.value())
}

func tableForeach(s *lua.State) {
	t, f := s.CheckTable(1), s.CheckFunction(2)
	for k, v := s.Next(t, lua.Nil); !k.IsNil(); k, v = s.Next(t, k) {
		if result := s.Call(f, k, v); !result.IsNil() {
			s.Push(result)
			return
		}
	}
}

func tableForeachi(s *lua.State) {
	t, f := s.CheckTable(1), s.CheckFunction(2)
	for i, n := 1, s.Len(t); i <= n; i++ {
		if result := s.Call(f, lua.Int(i), s.GetInt(t, i)); !result.IsNil() {
			s.Push(result)
			return
		}
	}
}

func tableInsert(s *lua.State) {
	t := s.CheckTable(1)
	switch last := s.Len(t); s.NumArgs() {
	case 2:
		s.SetInt(t, last+1, s.Arg(2))
	case 3:
		at := s.CheckInt(2)
		for i := last; i >= at; i-- {
			s.SetInt(t, i+1, s.GetInt(t, i))
		}
		s.SetInt(t, at, s.Arg(3))
	default:
		s.Errorf("wrong number of arguments to 'insert'")
	}
}

func tableRemove(s *lua.State) {
	t := s.CheckTable(1)
	last := s.Len(t)
	at := s.OptInt(2, last)
	if at < 1 || at > last {
		return
	}
	s.Push(s.GetInt(t, at))
	for i := at; i < last; i++ {
		s.SetInt(t, i, s.GetInt(t, i+1))
	}
	s.SetInt(t, last, lua.Nil)
}

func tableMaxn(s *lua.State) {
	largest := 0.0
	for k := range s.All(s.CheckTable(1)) {
		if n, ok := k.AsNumber(); ok && n > largest {
			largest = n
		}
	}
	s.Push(lua.Number(largest))
}

func tableSetn(s *lua.State) {
	s.CheckTable(1)
	s.Errorf("'setn' is obsolete")
}

// tableSort sorts a copy, so the order function cannot disturb it by changing the table.
func tableSort(s *lua.State) {
	t, order := s.CheckTable(1), s.Arg(2)
	if !order.IsNil() {
		s.CheckFunction(2)
	}
	n := s.Len(t)
	s.Alloc(sortBytes * n)
	values := make([]lua.Value, n+n/2)
	for i := range n {
		values[i] = s.GetInt(t, i+1)
	}
	mergeSort(values[:n], values[n:], func(a, b lua.Value) bool {
		s.Step(compareSteps)
		if order.IsNil() {
			return s.Less(a, b)
		}
		return s.Call(order, a, b).Truthy()
	})
	for i := range n {
		s.SetInt(t, i+1, values[i])
	}
}

// mergeSort sorts values stably. scratch must have space for half of them. Package slices is not
// used, because scripts can observe the order of the comparisons, and its algorithm may change
// between Go releases.
func mergeSort(values, scratch []lua.Value, less func(a, b lua.Value) bool) {
	if len(values) < 2 {
		return
	}
	left, right := values[:len(values)/2], values[len(values)/2:]
	mergeSort(left, scratch, less)
	mergeSort(right, scratch, less)
	left = scratch[:copy(scratch, left)]
	for i := 0; len(left) > 0; i++ {
		if len(right) > 0 && less(right[0], left[0]) {
			values[i], right = right[0], right[1:]
		} else {
			values[i], left = left[0], left[1:]
		}
	}
}
