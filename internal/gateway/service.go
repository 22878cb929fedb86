package gateway

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// The operations of a service take and return JSON, in every protocol.

// SetInput encodes the JSON input of a service's operation as the call's command or query. It
// returns the error bad_json if the input is invalid, or needs_upgrade if the input has a field
// that only a newer release supports.
func (c *Call) SetInput(input []byte) *Error {
	op := c.Operation
	var err error
	if c.Encoded, err = op.ParseInput(input); err == nil {
		return nil
	}
	var refuser interface{ Refusal() *operation.Refusal }
	if errors.As(err, &refuser) { // the JSON is valid, but the service cannot store its value
		return refusalError(refuser.Refusal())
	}
	if unknown := new(jsonvalue.UnknownField); errors.As(err, &unknown) {
		if e := c.gateway.CheckUnknownField(op.Name, unknown.Name); e != nil {
			return e
		}
	}
	e := NewError(CodeBadJSON, words.Capitalize(err.Error())+".")
	if in := jsonvalue.InfoOf(op.Input); in.Kind != "null" {
		return e.Advise("Send an input such as " + string(in.Example()) + ".")
	}
	return e.Advise("Omit the input.")
}

// AcceptInput is like SetInput, for an input that did not arrive as a request body. It first checks
// the input's size and reserves memory for it, as a protocol does while it receives a body.
func (c *Call) AcceptInput(ctx context.Context, input []byte) *Error {
	if limit, ok := c.gateway.BodyLimit(JSON, uint64(len(input))); !ok {
		return c.inputTooLarge("The input, encoded as JSON,", uint64(len(input)), limit)
	}
	if e := c.reserveInput(ctx, len(input)); e != nil {
		return e
	}
	return c.SetInput(input)
}

// AcceptEncoded is like AcceptInput, but skips JSON. It is for an operation whose JSON input would
// only be a command in base64, or a list of such commands. command is that command or list in the
// log's encoding, and must not change until Do returns. The call gets no Result.JSON.
func (c *Call) AcceptEncoded(ctx context.Context, command []byte) *Error {
	subject, size := "The command", uint64(len(command))
	if c.Operation.RequestKind == api.CommandList {
		subject, size = "The batch", 0
		for item := range api.ListItems(command) {
			// An empty command counts as one byte, so that the size limit also bounds their number.
			size += max(1, uint64(len(item)))
		}
	}
	if limit, ok := c.gateway.BodyLimit(Command, size); !ok {
		return c.inputTooLarge(subject, size, limit)
	}
	if e := c.reserveInput(ctx, base64.StdEncoding.EncodedLen(len(command))+len(`""`)); e != nil {
		return e
	}
	c.Encoded, c.skipsJSON = command, true
	return nil
}

// inputTooLarge returns the error for an oversized input from a caller in this process. Such a
// caller sends no request body, so the message calls the input subject, such as "The command".
func (c *Call) inputTooLarge(subject string, size, limit uint64) *Error {
	e := c.gateway.tooLarge("%s has %d bytes; the setting max_value_bytes allows %d.", subject, size,
		limit)
	if e.Code == api.CodeValueTooLarge {
		e.Advise("Split it into smaller parts, or raise the setting max_value_bytes.")
	}
	return e
}

// reserveInput reserves memory for an input whose JSON encoding has size bytes.
func (c *Call) reserveInput(ctx context.Context, size int) *Error {
	if e := c.ClaimBody(ctx, int64(size), int64(size)); e != nil {
		return e
	}
	c.HoldBody(size)
	return nil
}

// formatResult converts a service's reply to Result.JSON. If the reply encodes an error, it returns
// that error instead.
func (c *Call) formatResult() *Error {
	if c.skipsJSON {
		return nil
	}
	result, refused := c.Operation.FormatResult(c.Result.Reply)
	if refused != nil {
		return refusalError(refused)
	}
	var e *Error
	if !c.Operation.Read {
		result, e = correctResult(c.Operation, c.Result.Op, result)
	}
	c.Result.JSON = result
	return e
}

// correctResult returns the JSON that the caller of a write receives for its stored result.
func correctResult(write *operation.Description, op uint64, stored []byte) ([]byte, *Error) {
	if write.CorrectResult == nil {
		return stored, nil
	}
	corrected, err := write.CorrectResult(op)
	if err != nil {
		e := ResultsWithheld("The write was applied, but its result cannot be sent: " +
			err.Error() + ".")
		e.Title = "Applied, but the result cannot be sent"
		return nil, e.Advise("Do not retry it. Use a read to find out its effect.")
	}
	if corrected == nil {
		return stored, nil
	}
	return corrected, nil
}

// FormatStored converts a stored reply from the deduplication table to the JSON result or the error
// that the original caller received. ok is false if a service's write did not produce the reply.
func (a *Application) FormatStored(r api.Result) (result []byte, refused *Error, ok bool) {
	if !a.IsService() {
		return nil, nil, false
	}
	// The deduplication table does not record which operation produced the reply. All operations of a
	// service share one reply format, so any of them can decode it.
	result, refusal := a.Operations[0].FormatResult(r.Reply)
	if refusal == nil {
		ok = json.Valid(result)
		result, refused = correctResult(a.Operations[0], r.Op, result)
		return result, refused, ok
	}
	return nil, refusalError(refusal), refusal.Code != string(CodeInternal)
}
