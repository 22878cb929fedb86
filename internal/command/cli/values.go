package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/charset"
	"github.com/drystone-store/drystone/internal/base/input"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node"
)

// maxValueBytes returns the cluster's limit on the size of a value. If no node responds within a
// second, it returns the highest limit that a cluster can have.
func (g *Globals) maxValueBytes() int64 {
	cl, err := g.newClient(min(g.Timeout, time.Second))
	if err != nil {
		return node.MaxValueBytes
	}
	defer cl.Close()
	s, err := cl.Status(context.Background(), client.StatusOptions{})
	if n := s.Settings["max_value_bytes"]; err == nil && n > 0 {
		return int64(min(n, node.MaxValueBytes))
	}
	return node.MaxValueBytes
}

// smallInputBytes is the size up to which standard input is sent without fetching the cluster's
// limit, which takes a connection and two round trips. If the limit is lower, the node refuses the
// request.
const smallInputBytes = 64 << 10

// readStdin returns all of standard input, byte for byte, which must fit a request body of the
// given encoding. If the input exceeds both that limit and smallInputBytes, readStdin fails without
// reading the rest.
func (g *Globals) readStdin(c *cobra.Command, encoding gateway.Encoding) ([]byte, error) {
	if g.stdin {
		return nil, Usagef(`"-" is given twice, but standard input can be read only once`)
	}
	g.stdin = true
	content, err := input.ReadWithLazyLimit(c.InOrStdin(), smallInputBytes, func() int64 {
		return int64(encoding.MaxBytes(uint64(g.maxValueBytes())))
	})
	if e, ok := errors.AsType[*input.TooLargeError](err); ok {
		return nil, g.stdinTooLarge(e, encoding)
	}
	if err != nil {
		return nil, Errorf("cannot read standard input: %s", words.Cause(err))
	}
	return content, nil
}

// stdinTooLarge returns the failure that a node's refusal of the input would cause.
func (g *Globals) stdinTooLarge(tooLarge *input.TooLargeError, encoding gateway.Encoding) error {
	size := fmt.Sprint("more than ", tooLarge.Limit)
	if tooLarge.Size > 0 {
		size = fmt.Sprint(tooLarge.Size)
	}
	limit := "max_value_bytes is"
	if encoding == gateway.JSON {
		limit = "the limit of a request, which derives from max_value_bytes, is"
	}
	e, _ := g.App.API.Explain("value_too_large")
	return g.CallFailure(&client.Error{
		Code: string(e.Code), Title: e.Title, Outcome: client.OutcomeNotApplied, RetrySafe: true,
		Detail: fmt.Sprintf("Standard input is too large: %s bytes, and %s %d.", size, limit,
			tooLarge.Limit),
		RequestID: cmp.Or(g.key, client.NewKey()), Next: e.Next,
	})
}

// Values returns the arguments as values; "-" means standard input. It fetches the cluster's size
// limit only for a large standard input, which may be endless.
func (g *Globals) Values(c *cobra.Command, args []string) ([][]byte, error) {
	var values [][]byte
	for _, a := range args {
		if a != "-" {
			values = append(values, []byte(a))
			continue
		}
		v, err := g.readStdin(c, gateway.Raw)
		if err != nil {
			return nil, err
		}
		values = append(values, v)
	}
	return values, nil
}

// Value is like Values for a single argument.
func (g *Globals) Value(c *cobra.Command, arg string) ([]byte, error) {
	values, err := g.Values(c, []string{arg})
	if err != nil {
		return nil, err
	}
	return values[0], nil
}

// Request is like Value for an argument that holds a whole request, such as a transaction or all
// values of a push. Standard input may then be as large as a JSON request.
func (g *Globals) Request(c *cobra.Command, arg string) ([]byte, error) {
	if arg != "-" {
		return []byte(arg), nil
	}
	return g.readStdin(c, gateway.JSON)
}

// Text is like Request for an argument that is text rather than raw bytes. It removes a
// byte-order mark, and converts UTF-16 with such a mark to UTF-8.
func (g *Globals) Text(c *cobra.Command, arg string) ([]byte, error) {
	raw, err := g.Request(c, arg)
	if err != nil {
		return nil, err
	}
	text, err := charset.ToUTF8(raw)
	if err != nil {
		return nil, Usagef("standard input: %v", err)
	}
	if encoding := charset.EncodingOf(raw); encoding != "" && !utf8.Valid(text) {
		return nil, Usagef("standard input is not valid %s: it is cut short, or has half of a "+
			"surrogate pair", encoding)
	}
	return text, nil
}
