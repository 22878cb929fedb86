package nodeconfig

import (
	"strings"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/command/failure"
)

// An empty value on the command line usually comes from an unset shell variable. For some flags,
// the default that it would select is dangerous: a node without tokens, TLS or backups, or a new
// cluster in another directory.

const refuseEmptyMark = "refuse empty"

// RefuseEmpty marks flags that must not be empty on the command line; see CheckEmptyFlags.
func RefuseEmpty(flags *pflag.FlagSet, names ...string) {
	for _, name := range names {
		if err := flags.SetAnnotation(name, refuseEmptyMark, []string{"yes"}); err != nil {
			panic("drystone: " + err.Error())
		}
	}
}

// CheckEmptyFlags returns a usage error if the command line gives an empty value to a flag that is
// marked with RefuseEmpty.
func CheckEmptyFlags(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		if err == nil && f.Annotations[refuseEmptyMark] != nil &&
			strings.Trim(f.Value.String(), " \t\r\n,") == "" {
			err = failure.Usage("--%s is empty, perhaps because a variable is not set: give a value, "+
				"or omit the flag", f.Name)
		}
	})
	return err
}
