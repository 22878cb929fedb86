package storeresp

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// These errors abort a transaction.
var (
	//lint:ignore ST1005 clients compare it with the text of Redis
	errNoAuth          = errors.New("NOAUTH Authentication required.")
	errCommandTooLarge = refusedAt(redis.RequestLimit,
		"ERR a command or a transaction may have at most %d MiB, with %d bytes for each argument, "+
			"%d commands and %d MiB of watched names; send less at once, because no setting changes this",
		maxCommandBytes>>20, itemBytes, redis.MaxExecSteps, maxWatchedBytes>>20)
)

func refusedAt(limit redis.Limit, format string, a ...any) error {
	return redis.Refusal{Limit: limit, Text: fmt.Sprintf(format, a...)}
}

// execAborted returns the error of an EXEC that was refused, and has ended its transaction.
func execAborted(cause error) error {
	return redis.ReplyError("EXECABORT Transaction discarded because of: " +
		strings.TrimPrefix(formatError(cause), "ERR "))
}

func (s *Server) valueTooLarge(limit uint64) error {
	if e := s.Gateway.ValueLimitUnknown(); e != nil {
		return e
	}
	return refusedAt(redis.ValueLimit, "ERR string exceeds maximum allowed size (max-value-bytes "+
		"is %d); raise it with: drystone settings set max-value-bytes N", limit)
}

// prefixes maps the gateway's error codes to the first word of the Redis error. Other codes get
// ERR. An error with an unknown outcome gets UNKNOWN, whatever its code.
var prefixes = map[api.Code]string{
	api.CodeNoLeader:      "CLUSTERDOWN",
	api.CodeQuarantined:   "CLUSTERDOWN",
	api.CodeBootstrapping: "LOADING",
	api.CodeDraining:      "TRYAGAIN",
	api.CodeOverload:      "TRYAGAIN",
	api.CodeExpired:       "TRYAGAIN",
	api.CodeTableFull:     "TRYAGAIN",
	gateway.CodeBehind:    "TRYAGAIN",

	api.CodeNoSpace:             "OOM",
	gateway.CodeUnauthenticated: "NOAUTH",
	api.CodeForbidden:           "NOPERM",
}

func prefixOf(e *gateway.Error) string {
	if e.Outcome == gateway.Unknown {
		return "UNKNOWN"
	}
	return cmp.Or(prefixes[e.Code], "ERR")
}

// stopsPipeline reports whether the rest of a pipeline must be refused after a command has failed
// with e.
func stopsPipeline(e *gateway.Error) bool {
	switch prefixOf(e) {
	case "CLUSTERDOWN", "LOADING", "TRYAGAIN", "UNKNOWN":
		return true
	}
	return false
}

const adviceInPipeline = "It may take effect, but a popped item is put back. Read the data to " +
	"find out, or use ONCE for a write that is safe to resend."

// unknownInPipeline returns an UNKNOWN error for a command in a pipeline. The error omits the
// request ID, because looking up the request's outcome would not help: an applied request may have
// stopped before this command.
func unknownInPipeline(detail string) *gateway.Error {
	return gateway.NewError(api.CodeOutcomeUnknown, detail).Advise(adviceInPipeline)
}

var inRedisTerms = strings.NewReplacer("Idempotency-Key", "ONCE key")

// formatError returns the text of an error reply. For a gateway error, it adds the Redis prefix and
// advice on the outcome.
func formatError(err error) string {
	e, ok := err.(*gateway.Error)
	if !ok {
		return err.Error()
	}
	advice := " Nothing was applied."
	switch {
	case e.Outcome == gateway.Unknown && e.RetrySafe:
		advice = " Send it again with the same ONCE key."
	case e.Next == adviceInPipeline:
		advice = " " + e.Next
	case e.Outcome == gateway.Unknown:
		advice = " It may take effect: `drystone request ID --fence` gives its outcome."
	case e.Code == api.CodeKeyReused:
		advice = " This command was not applied; `drystone request KEY` shows the earlier one."
	case e.Code == api.CodeNoSpace:
		advice += " " + e.Next
	}
	return prefixOf(e) + " " + inRedisTerms.Replace(e.Detail) + advice
}
