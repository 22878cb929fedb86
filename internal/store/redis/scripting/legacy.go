package scripting

import (
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// LimitOfScriptError returns the limit that has caused a script's error message, or "". Before
// cluster version api.RefusalsSince, a reply names its limit only in that message.
func LimitOfScriptError(text string) redis.Limit {
	begins := func(e redis.ReplyError) bool { return strings.HasPrefix(text, string(e)) }
	exceeded := begins("ERR the script exceeded its limit of ")
	switch {
	case exceeded && strings.Contains(text, string(redis.StepsLimit)), begins(errRequestSteps):
		return redis.StepsLimit
	case exceeded, begins(errWritten), begins(errLargeReply):
		return redis.BytesLimit
	}
	return redis.LimitOfErrorText(text)
}

// explainLimitV5 returns the error message for a script that has reached a limit, in cluster
// version 5.
func explainLimitV5(err error, limits lua.Cost, settings api.Settings) error {
	const text = "ERR the script exceeded its limit of %d %s, and was undone; do less in each call, " +
		"or raise the setting max-script-%[2]s"
	switch {
	case err == lua.ErrBytes:
		return fmt.Errorf(text, limits.Bytes, "bytes")
	case err != lua.ErrSteps:
		return err
	case uint64(limits.Steps) < settings.WithScriptLimits().MaxScriptSteps:
		return errRequestSteps
	}
	return fmt.Errorf(text, limits.Steps, "steps")
}
