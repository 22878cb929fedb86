package web

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/jsonvalue"
)

// The fields that objects in requests have, each with the way in which its value is read.

// fieldWord reads one of a few words, in any letter case. An empty string, which is what a variable
// gives that was never set, is one only if it is listed.
func fieldWord(name string, dst *string, words ...string) jsonField {
	return jsonField{name, func(j *jsonReader) *jsonError {
		s, err := j.text("a string")
		if *dst = word(string(s)); err == nil && !slices.Contains(words, *dst) {
			named := slices.DeleteFunc(slices.Clone(words), func(w string) bool { return w == "" })
			err = &jsonError{codeBadRequest, name + " is " + quoted(string(s)) + "; it must be " +
				strings.Join(named, " or ") + ", or be left out."}
		}
		return err
	}}
}

// fieldText, fieldTexts and fieldNumber name what is read.
func fieldText(name string, dst *string) jsonField {
	return jsonField{name, func(j *jsonReader) *jsonError {
		s, err := j.text("a string")
		*dst = string(s)
		return err
	}}
}

func fieldTexts(name string, dst *[][]byte) jsonField {
	return jsonField{name, func(j *jsonReader) *jsonError { return j.texts(dst) }}
}

// fieldValue reads the one value there is.
func fieldValue(name string, dst *[][]byte) jsonField {
	return jsonField{name, func(j *jsonReader) *jsonError {
		s, err := j.text("a string")
		*dst = [][]byte{s}
		return err
	}}
}

func fieldNumber(name string, dst *uint64, least uint64) jsonField {
	return jsonField{name, func(j *jsonReader) *jsonError { return j.number(name, dst, least) }}
}

// fieldNumbers reads an array of at most limit numbers, each from 1 on.
func fieldNumbers(name string, dst *[]uint64, limit int) jsonField {
	return jsonField{name, func(j *jsonReader) *jsonError {
		*dst = []uint64{}
		return j.array(name+" as an array of numbers, as in [1,2],", func() *jsonError {
			if len(*dst) == limit {
				return &jsonError{codeBadRequest, fmt.Sprintf("%s has too many numbers; the limit is %d.",
					name, limit)}
			}
			var n uint64
			err := j.number("a number in "+name, &n, 1)
			*dst = append(*dst, n)
			return err
		})
	}}
}

// fieldShare reads a part of a whole, from 0 to 1.
func fieldShare(name string, dst *float64) jsonField {
	return jsonField{name, func(j *jsonReader) *jsonError {
		start := j.pos
		for j.pos < len(j.data) && isNumeral(j.data[j.pos]) {
			j.pos++
		}
		digits := string(j.data[start:j.pos])
		var err error
		if *dst, err = strconv.ParseFloat(digits, 64); err != nil || !(*dst >= 0 && *dst <= 1) {
			return &jsonError{codeBadRequest, fmt.Sprintf("%s is %.40s; it must be a number from 0 to 1, "+
				"without quotes.", name, digits)}
		}
		return nil
	}}
}

// fieldBool reads true or false.
func fieldBool(name string, dst *bool) jsonField {
	return jsonField{name, func(j *jsonReader) (err *jsonError) {
		*dst, err = j.boolean(name)
		return err
	}}
}

// fieldOneOf reads one of a few words in any letter case, and gives it as it is in the list.
func fieldOneOf(name string, dst *string, words ...string) jsonField {
	return jsonField{name, func(j *jsonReader) *jsonError {
		s, err := j.text("a string")
		if err != nil {
			return err
		}
		i := slices.IndexFunc(words, func(w string) bool { return word(w) == word(string(s)) })
		if i < 0 {
			return &jsonError{codeBadRequest, name + " is " + quoted(string(s)) + "; it must be " +
				strings.Join(words, ", ") + ", or be left out."}
		}
		*dst = words[i]
		return nil
	}}
}

// fieldNot is true when the field is false.
func fieldNot(name string, dst *bool) jsonField {
	return jsonField{name, func(j *jsonReader) *jsonError {
		yes, err := j.boolean(name)
		*dst = !yes
		return err
	}}
}

// fieldDuration reads a time as people write it, as in "30s".
func fieldDuration(name string, ms *uint64) jsonField {
	return jsonField{name, func(j *jsonReader) *jsonError {
		text, err := j.text("a time, as in \"30s\",")
		d, ok := jsonvalue.ParseDuration(string(text))
		if err == nil && (!ok || d <= 0) {
			err = &jsonError{codeBadRequest, name + " is " + quoted(string(text)) + "; it must be above " +
				"zero, in seconds or with a unit, as in \"30s\"."}
		}
		*ms = uint64(max(1, d/time.Millisecond))
		return err
	}}
}

// fieldInteger reads a whole number that may be below 0.
func fieldInteger(name string, dst *int64) jsonField {
	return jsonField{name, func(j *jsonReader) *jsonError {
		start, least := j.pos, uint64(0)
		below := j.peek() == '-'
		if below {
			j.pos++
			least = 1
		}
		var n uint64
		err := j.number(name, &n, least)
		switch {
		case err != nil && err.code == codeBadJSON:
			return err
		case err != nil || n > math.MaxInt64 && !(below && n == 1<<63):
			return &jsonError{codeBadRequest, fmt.Sprintf("%s is %.40s; it must be a whole number of 64 "+
				"bits, in digits alone.", name, j.data[start:j.pos])}
		}
		if *dst = int64(n); below {
			*dst = -*dst
		}
		return nil
	}}
}
