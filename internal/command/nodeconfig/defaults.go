package nodeconfig

import (
	"fmt"
	"strings"

	"github.com/spf13/pflag"
)

// For some flags, 0 or an empty string selects the default. The user often does not intend that:
// the value may come from an unset shell variable, or may be meant as "none". It causes only a
// warning, and not an error, because a script may pass such a value on purpose, to select the
// default.

const zeroMark = "zero means default"

// ZeroMeansDefault marks flags for which 0 or an empty string stands for the default, so that a
// user who gives such a value is warned.
func ZeroMeansDefault(flags *pflag.FlagSet, names ...string) {
	for _, name := range names {
		if err := flags.SetAnnotation(name, zeroMark, []string{"yes"}); err != nil {
			panic("drystone: " + err.Error())
		}
	}
}

// ZeroWarning returns a warning if f is marked with ZeroMeansDefault and its value is 0 or empty.
// Otherwise it returns "". Call it only for a flag that the user has set.
func ZeroWarning(f *pflag.Flag) string {
	value := strings.Trim(f.Value.String(), " ,")
	if f.Value.Type() != "string" && strings.TrimRight(value, "sB") == "0" {
		value = ""
	}
	if f.Annotations[zeroMark] == nil || value != "" {
		return ""
	}
	given, used := "empty", f.DefValue
	if f.Value.Type() != "string" {
		given = "0"
	}
	if _, described, ok := strings.Cut(f.Usage, "(default "); ok {
		used = strings.TrimSuffix(described, ")")
	}
	if used == "" {
		used = "none"
	}
	return fmt.Sprintf("--%s is %s, so its default is used: %s", f.Name, given, used)
}
