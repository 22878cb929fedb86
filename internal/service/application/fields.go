package application

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"time"
	"unsafe"

	"github.com/drystone-store/drystone/internal/service/exact"
)

// fieldSearch walks two values of any type side by side, to find a field. Unlike package exact, it
// accepts interfaces. It skips functions and channels, and takes nil for an empty map or slice.
type fieldSearch struct {
	// target, if not nil, makes the search look for this pointer as well as for a difference.
	target  unsafe.Pointer
	visited map[visit]bool
}

// visit is a pair of pointers, maps or slices that a search has followed.
type visit struct {
	a, b   unsafe.Pointer
	of     reflect.Type
	length int
}

// findDifference returns where two states differ, as in ".Notes[a]".
func findDifference(a, b any) (path string, found bool) {
	s := fieldSearch{visited: map[visit]bool{}}
	return s.find(reflect.ValueOf(a), reflect.ValueOf(b))
}

// FindLocalTime returns a field of the state that refers to the machine's time zone.
func (m *Machine) FindLocalTime() (path string, found bool) {
	s := fieldSearch{target: unsafe.Pointer(time.Local), visited: map[visit]bool{}}
	return s.find(reflect.ValueOf(m.state), reflect.ValueOf(m.state))
}

func (s *fieldSearch) find(a, b reflect.Value) (path string, found bool) {
	if !a.IsValid() || !b.IsValid() {
		return "", a.IsValid() != b.IsValid()
	}
	if a.Type() != b.Type() {
		return "", true
	}
	switch a.Kind() {
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return "", false
	case reflect.Float32, reflect.Float64:
		return "", math.Float64bits(a.Float()) != math.Float64bits(b.Float())
	case reflect.Complex64, reflect.Complex128:
		return "", fmt.Sprint(a.Complex()) != fmt.Sprint(b.Complex()) // NaN must equal itself
	case reflect.Interface:
		return s.find(a.Elem(), b.Elem())
	case reflect.Pointer:
		if s.target != nil && a.UnsafePointer() == s.target {
			return "", true
		}
		isShared := s.target == nil && a.UnsafePointer() == b.UnsafePointer()
		if isShared || a.Type() == reflect.TypeFor[*time.Location]() || !s.enter(a, b, 0) {
			return "", false // a zone may have a cache, which another goroutine is filling
		}
		return s.find(a.Elem(), b.Elem())
	case reflect.Struct:
		return s.findInStruct(a, b)
	case reflect.Map, reflect.Slice, reflect.Array:
		return s.findInCollection(a, b)
	}
	return "", !a.Equal(b)
}

// enter records a visit, and reports whether it is the first.
func (s *fieldSearch) enter(a, b reflect.Value, length int) bool {
	v := visit{a.UnsafePointer(), b.UnsafePointer(), a.Type(), length}
	isFirst := !s.visited[v]
	s.visited[v] = true
	return isFirst
}

func (s *fieldSearch) findInStruct(a, b reflect.Value) (path string, found bool) {
	if exact.IsEmptyMap(a) && exact.IsEmptyMap(b) {
		return "", false
	}
	for i := range a.NumField() {
		path, found := s.find(a.Field(i), b.Field(i))
		if !found {
			continue
		}
		// The fields within a time or a drystone.Map would mean nothing to the reader.
		field := a.Type().Field(i)
		if a.Type().PkgPath() == "time" ||
			strings.HasSuffix(field.Type.PkgPath(), "/internal/service/exact") {
			return "", true
		}
		return "." + field.Name + path, true
	}
	return "", false
}

func (s *fieldSearch) findInCollection(a, b reflect.Value) (path string, found bool) {
	if a.Len() != b.Len() {
		return "", true
	}
	if a.Kind() != reflect.Array && !s.enter(a, b, a.Len()) {
		return "", false
	}
	for key, element := range a.Seq2() {
		other := element
		if a.Kind() != reflect.Map {
			other = b.Index(int(key.Int()))
		} else if a.UnsafePointer() != b.UnsafePointer() {
			other = b.MapIndex(key)
		}
		if path, found := s.find(element, other); found {
			return fmt.Sprintf("[%v]%s", key, path), true
		}
	}
	return "", false
}
