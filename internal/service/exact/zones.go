package exact

import (
	"fmt"
	"reflect"
	"time"
	"unsafe"
)

var locationType = reflect.TypeFor[*time.Location]()

// location builds the Type of a *time.Location. A Location is saved field by field, but compared by
// its name and offset, because its cache depends on when it was loaded. UTC and Local are decoded
// as the variables time.UTC and time.Local, because package time recognizes them by their
// addresses.
func (b *builder) location(t *Type, path string) error {
	if err := b.pointer(t, path); err != nil {
		return err
	}
	at := func(p unsafe.Pointer) **time.Location { return (**time.Location)(p) }
	identity := func(p unsafe.Pointer) string {
		zone := *at(p)
		if zone == nil {
			return ""
		}
		_, offset := time.Unix(0, 0).In(zone).Zone()
		return fmt.Sprint(zone, " ", offset)
	}
	encode, decode := t.encode, t.decode
	t.encode = func(e *Encoder, p unsafe.Pointer) {
		// Always call identity, because it also makes package time load time.Local.
		if name := identity(p); e.graph != nil {
			e.text(name)
		} else {
			encode(e, p)
		}
	}
	t.decode = func(d *Decoder, p unsafe.Pointer) {
		if decode(d, p); !d.stream || *at(p) == nil {
			return
		}
		if reflect.DeepEqual(*at(p), time.UTC) {
			*at(p) = time.UTC
		} else if (*at(p)).String() == local {
			*at(p) = time.Local
		}
	}
	t.copied = nil // a zone never changes
	t.differ = func(_ *Pairs, p, q unsafe.Pointer) (string, bool) {
		return "", identity(p) != identity(q)
	}
	return nil
}

// wrapsTime reports whether t is a struct that embeds a time and has nothing else.
func wrapsTime(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.NumField() == 1 && t.Field(0).Anonymous &&
		(t.Field(0).Type == timeType || wrapsTime(t.Field(0).Type))
}

// wrappedTime builds the Type of a struct for which wrapsTime is true. The struct inherits the
// binary encoding of time.Time, which keeps only the zone's offset. So the extended format saves
// the struct as a plain time instead.
func (b *builder) wrappedTime(t *Type, path string) error {
	inner, err := b.build(timeType, path)
	if err != nil {
		return err
	}
	err = b.marshaler(t, path)
	encode, decode := t.encode, t.decode
	t.encode = func(e *Encoder, p unsafe.Pointer) {
		if e.extended {
			inner.encode(e, p)
		} else {
			encode(e, p)
		}
	}
	t.decode = func(d *Decoder, p unsafe.Pointer) {
		if d.extended {
			inner.decode(d, p)
		} else {
			decode(d, p)
		}
	}
	return err
}
