package client

import (
	"bytes"
	"strconv"
	"strings"
	"unicode/utf8"
)

// decodeUsual decodes the reply to a reserve if it has exactly the form that a node sends for jobs
// with text values. Otherwise it returns false, and package json must decode the reply.
//
// Every job of a worker passes here. For jobs with 100 bytes of JSON, package json/v2 takes twice
// as long (BenchmarkUsualReserve). Reading the tokens with jsontext needs as much code as this
// file, and adds about 4 % to the CPU time in which one node and a worker drain a queue.
func (r *reservedReply) decodeUsual(text []byte) bool {
	s := replyScanner{rest: text, isValid: utf8.Valid(text)}
	items := s.readItems()
	if !s.end() {
		return false
	}
	r.items = items
	return true
}

// decodeUsual is like reservedReply.decodeUsual, for the reply to a refill.
func (r *refillReply) decodeUsual(text []byte) bool {
	s := replyScanner{rest: text, isValid: utf8.Valid(text)}
	s.expect(`{"succeeded":true,"results":[`)
	for s.isValid && s.skip(`{"size":`) {
		s.readNumber("")
		s.readNumber(`,"index":`)
		s.expect("},")
	}
	items := s.readItems()
	s.readNumber(`],"index":`)
	s.expect("}")
	if !s.end() {
		return false
	}
	r.items = items
	return true
}

// replyScanner reads JSON without white space. After anything unexpected, isValid stays false.
type replyScanner struct {
	rest    []byte
	buffer  []byte
	isValid bool
}

// readItems reads the result of a reserve that has found jobs.
func (s *replyScanner) readItems() (items []ReservedItem) {
	s.expect(`{"items":[`)
	for hasMore := true; hasMore && s.isValid; hasMore = s.skip(",") {
		var item ReservedItem
		item.Stack = string(s.readString(`{"stack":"`))
		item.Lease = s.readNumber(`,"lease":`)
		item.Value = s.readString(`,"value":"`)
		item.Deliveries = s.readNumber(`,"deliveries":`)
		item.Job = s.readNumber(`,"job":`)
		if s.skip(`,"unique":`) {
			item.Unique = string(s.readString(`"`))
		}
		item.Ordered = s.skip(`,"ordered":true`)
		s.expect("}")
		items = append(items, item)
	}
	s.expect(`],"empty":false}`)
	return items
}

// end reports whether the whole reply has been read, and was as expected.
func (s *replyScanner) end() bool {
	s.skip("\n")
	return s.isValid && len(s.rest) == 0
}

func (s *replyScanner) skip(prefix string) (found bool) {
	s.rest, found = bytes.CutPrefix(s.rest, []byte(prefix))
	return found
}

func (s *replyScanner) expect(prefix string) { s.isValid = s.isValid && s.skip(prefix) }

func (s *replyScanner) readNumber(prefix string) uint64 {
	s.expect(prefix)
	digits := 0
	for digits < len(s.rest) && s.rest[digits] >= '0' && s.rest[digits] <= '9' {
		digits++
	}
	n, err := strconv.ParseUint(string(s.rest[:digits]), 10, 64)
	if err != nil || digits > 1 && s.rest[0] == '0' {
		s.isValid = false
	}
	s.rest = s.rest[digits:]
	return n
}

// readString consumes prefix, which ends with an opening quote, and returns a copy of the string
// that follows.
func (s *replyScanner) readString(prefix string) []byte {
	s.expect(prefix)
	value, text := s.buffer[:0], s.rest
	for i := 0; s.isValid && i < len(text) && text[i] >= ' '; i++ {
		c := text[i]
		if c == '"' {
			s.rest = text[i+1:]
			s.buffer = value
			return append([]byte{}, value...)
		}
		if c == '\\' && i+1 < len(text) {
			i++
			escape := strings.IndexByte(`"\nrt`, text[i])
			if escape < 0 {
				break
			}
			c = "\"\\\n\r\t"[escape]
		}
		value = append(value, c)
	}
	s.isValid = false
	return nil
}
