package importclient

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"sync"
)

// A line is not unmarshaled into a struct. Its fields may come in any order, while its type and its
// encoding decide how the others are read, and an array may have millions of elements. So the
// parser keeps each value as JSON until it needs it.

// syntaxOnly leaves two checks to the parser, which can name the field in its error. It also lets a
// hash repeat a field with the same value.
var syntaxOnly = json.JoinOptions(
	jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

// rawJSON is one valid JSON value, or nil for a field that is absent.
type rawJSON []byte

func (v rawJSON) is(first byte) bool { return len(v) > 0 && v[0] == first }

// jsonSequence reads the content of a JSON array or object. In an object, names and values
// alternate. A nil sequence is empty.
type jsonSequence struct {
	text    rawJSON
	buffer  bytes.Buffer
	decoder jsontext.Decoder
}

var idleSequences = sync.Pool{New: func() any { return new(jsonSequence) }}

// content returns the content of an array or object, or nil if v is absent.
func (v rawJSON) content() *jsonSequence {
	if v == nil {
		return nil
	}
	s := idleSequences.Get().(*jsonSequence)
	s.text = v
	s.buffer = *bytes.NewBuffer(v) // the decoder reads a bytes.Buffer without copying it
	s.decoder.Reset(&s.buffer, syntaxOnly)
	_, _ = s.decoder.ReadToken() // cannot fail: v is valid
	return s
}

// next returns the next value as a slice of the line, or nil at the end.
func (s *jsonSequence) next() rawJSON {
	if s == nil || s.decoder.PeekKind() == ']' || s.decoder.PeekKind() == '}' {
		return nil
	}
	value, _ := s.decoder.ReadValue() // cannot fail: the text is valid
	end := int(s.decoder.InputOffset())
	return s.text[end-len(value) : end]
}

// close lets a later sequence reuse the decoder.
func (s *jsonSequence) close() {
	if s != nil {
		idleSequences.Put(s)
	}
}

// all yields the elements of an array.
func (v rawJSON) all(yield func(rawJSON) bool) {
	s := v.content()
	defer s.close()
	for element := s.next(); element != nil && yield(element); element = s.next() {
	}
}

// members yields the names and values of an object.
func (v rawJSON) members(yield func(name, value rawJSON) bool) {
	s := v.content()
	defer s.close()
	for name := s.next(); name != nil && yield(name, s.next()); name = s.next() {
	}
}

// length counts the elements of an array.
func (v rawJSON) length() (n int) {
	for range v.all {
		n++
	}
	return n
}

// unquote decodes a JSON string. It reports false if the string has half of a surrogate pair.
func (v rawJSON) unquote() (text []byte, ok bool) {
	if bytes.IndexByte(v, '\\') < 0 {
		return v[1 : len(v)-1], true
	}
	text, err := jsontext.AppendUnquote(nil, v)
	if err != nil {
		return nil, false
	}
	return text, true
}

// word returns the text of a string without surrounding space, or any other value as it is.
func (v rawJSON) word() []byte {
	if v.is('"') {
		v, _ = v.unquote()
	}
	return bytes.TrimSpace(v)
}

// isWord reports whether v.word() equals word, ignoring letter case.
func (v rawJSON) isWord(word string) bool { return bytes.EqualFold(v.word(), []byte(word)) }
