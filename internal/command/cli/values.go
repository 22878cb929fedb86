package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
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

// stdinValue returns all of standard input, byte for byte. It fails as soon as the input is known
// to exceed limit, without reading the rest.
func (g *Globals) stdinValue(in io.Reader, limit int64) ([]byte, error) {
	over := func(size string) error {
		e, _ := g.App.API.Explain("value_too_large")
		return g.CallFailure(&client.Error{
			Code: string(e.Code), Title: e.Title, Outcome: client.OutcomeNotApplied, RetrySafe: true,
			Detail: fmt.Sprintf("Standard input is too large: %s bytes, and max_value_bytes is %d.",
				size, limit),
			RequestID: cmp.Or(g.key, client.NewKey()), Next: e.Next,
		})
	}
	if f, ok := in.(*os.File); ok {
		info, err := f.Stat()
		at, unknown := f.Seek(0, io.SeekCurrent)
		if err == nil && unknown == nil && info.Mode().IsRegular() && info.Size()-at > limit {
			return nil, over(strconv.FormatInt(info.Size()-at, 10))
		}
	}
	value, err := io.ReadAll(io.LimitReader(in, limit+1))
	if err != nil {
		return nil, Errorf("cannot read standard input: %s", words.Cause(err))
	}
	if int64(len(value)) > limit {
		return nil, over("more than " + strconv.FormatInt(limit, 10))
	}
	return value, nil
}

// Values returns the arguments as values; "-" means standard input. It fetches the cluster's size
// limit only for standard input, which may be endless.
func (g *Globals) Values(c *cobra.Command, args []string) ([][]byte, error) {
	var values [][]byte
	for _, a := range args {
		if a != "-" {
			values = append(values, []byte(a))
			continue
		}
		if g.stdin {
			return nil, Usagef(`"-" is given twice, but standard input can be read only once`)
		}
		g.stdin = true
		v, err := g.stdinValue(c.InOrStdin(), g.maxValueBytes())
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

// Text is like Value for an argument that is text rather than raw bytes. It converts UTF-16 to
// UTF-8, and removes a byte-order mark.
func (g *Globals) Text(c *cobra.Command, arg string) ([]byte, error) {
	raw, err := g.Value(c, arg)
	if err != nil {
		return nil, err
	}
	text, err := words.ToUTF8(raw)
	if err != nil {
		return nil, Usagef("standard input: %v", err)
	}
	return text, nil
}
