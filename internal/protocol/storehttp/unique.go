package storehttp

import (
	"time"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// This file reads the fields of unique jobs: native.UniqueName and native.Keep.

// parseUnique sets a unique name. An empty one often comes from an unset variable, and must not
// turn the request into a plain push.
func parseUnique(name *native.UniqueName, text string) *gateway.Error {
	switch {
	case *name != "":
		return invalid("The request has unique both as a parameter and in its body; send only one.")
	case text == "":
		return invalid("unique is empty; it must be a name of 1 to %d bytes.", keyspace.MaxUniqueBytes)
	case len(text) > keyspace.MaxUniqueBytes:
		return invalid("unique is too long: %d bytes; the limit is %d.", len(text),
			keyspace.MaxUniqueBytes)
	case !utf8.ValidString(text):
		return invalid("unique is %s; it must be valid UTF-8.", words.Quote(text))
	}
	*name = native.UniqueName(text)
	return nil
}

func parseKeep(keep *native.Keep, text string) *gateway.Error {
	d, ok := jsonvalue.ParseDuration(text)
	if !ok || d <= 0 || d > keyspace.MaxKeepMs*time.Millisecond {
		return invalid("keep is %s; it must be a positive duration of at most ten years, such as 24h.",
			words.Quote(text))
	}
	*keep = native.Keep((d + time.Millisecond - 1).Milliseconds())
	return nil
}

func keepField(f operation.Field, keep *native.Keep) webjson.Field {
	return webjson.Field{Name: f.Name, Read: func(r *webjson.Reader) *gateway.Error {
		if *keep > 0 {
			return invalid("The request has both keep and keep_ms; send only one.")
		}
		return boundedField(f, (*uint64)(keep)).Read(r)
	}}
}

func checkUniquePush(c *native.Push) *gateway.Error {
	switch {
	case c.Unique == "" && c.KeepMs > 0:
		return invalid("keep and keep_ms need unique, which gives the name to keep.")
	case c.Unique != "" && len(c.Values) != 1:
		return invalid("unique names exactly one value, and the request has %d; push each with a "+
			"name of its own.", len(c.Values))
	}
	return nil
}

func checkCancel(c *native.Cancel) *gateway.Error {
	if c.Free && c.Unique == "" {
		return invalid("free needs unique, which gives the name to free.")
	}
	given := min(c.ID, 1) + min(c.Job, 1)
	if c.Unique != "" {
		given++
	}
	if given != 1 {
		return invalid("The request must have exactly one of the fields id, job and unique.")
	}
	return nil
}
