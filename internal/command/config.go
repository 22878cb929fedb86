package command

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/BurntSushi/toml"
	"github.com/spf13/pflag"
)

// source is where a setting came from. Flags win over the environment over the file.
type source int

const (
	fromDefault source = iota
	fromFile
	fromEnvironment
	fromFlag
)

// sources tells where each setting that was given came from.
type sources map[string]source

func (s sources) rank(name string) int { return int(s[name]) }

// clientSettings are read by the client commands, and no settings of a node.
var clientSettings = []string{"endpoints", "token", "timeout", "ca", "client-cert"}

// serviceVariable matches the variables that Kubernetes sets in every container for a service whose
// name begins with that of the program, behind that name. Its …_PORT has the name of a setting, and
// is recognised by its value.
var serviceVariable = regexp.MustCompile(
	`^(.+_)?(SERVICE_HOST|SERVICE_PORT(_.+)?|PORT_[0-9]+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)$`)

var serviceAddress = regexp.MustCompile(`^(tcp|udp|sctp)://`)

// ofService says whether a variable is about a service, and no setting. name is what follows the
// program's.
func ofService(name, value string) bool {
	return serviceVariable.MatchString(name) ||
		strings.HasSuffix("_"+name, "_PORT") && serviceAddress.MatchString(value)
}

// fill completes a parsed command line from the environment, then from the TOML file that
// --config names. It returns where each setting came from, and variables that look like settings
// but are none.
func (a *App) fill(flags *pflag.FlagSet, environ []string) (
	from sources, strange []string, err error,
) {
	from = sources{}
	env := map[string]string{}
	for _, kv := range environ {
		name, value, _ := strings.Cut(kv, "=")
		if rest, ours := strings.CutPrefix(name, a.env("")); ours && !ofService(rest, value) {
			env[name] = value
		}
	}
	known := map[string]bool{a.env(containerSetting): true}
	for _, setting := range clientSettings {
		known[a.env(setting)] = true
	}
	flags.VisitAll(func(f *pflag.Flag) {
		known[a.env(f.Name)] = true
		if f.Changed {
			from[f.Name] = fromFlag
			return
		}
		value := env[a.env(f.Name)]
		if value == "" || err != nil { // an empty variable is one that is not set
			return
		}
		if setErr := f.Value.Set(value); setErr != nil {
			err = Usagef("%s=%q in the environment: %s", a.env(f.Name), value, formatValueError(f, setErr))
		}
		from[f.Name] = fromEnvironment
	})
	if err != nil {
		return nil, nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if !known[name] {
			strange = append(strange, name)
		}
	}
	if path := flags.Lookup("config").Value.String(); path != "" {
		err = fillFromFile(flags, from, path)
	}
	return from, strange, err
}

func fillFromFile(flags *pflag.FlagSet, from sources, path string) error {
	text, err := readText(path)
	if err != nil {
		return Usagef("--config %s: %v", path, err)
	}
	keys := map[string]any{}
	if _, err := toml.Decode(text, &keys); err != nil {
		var parse toml.ParseError
		if errors.As(err, &parse) {
			return Usagef("%s is not valid TOML: line %d: %s", path, parse.Position.Line, parse.Message)
		}
		return Usagef("%s is not valid TOML: %v", path, err)
	}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		f := flags.Lookup(strings.ReplaceAll(key, "_", "-"))
		if f == nil || f.Name == "config" || f.Name == "help" {
			return Usagef("%s: unknown setting %q", path, key)
		}
		value, err := tomlText(keys[key])
		if err != nil {
			return Usagef("%s: %s: %v", path, key, err)
		}
		if from[f.Name] > fromFile {
			continue
		}
		if err := setFromTOML(f.Value, keys[key]); err != nil {
			return Usagef("%s: %s = %s: %s", path, key, value, formatValueError(f, err))
		}
		from[f.Name] = fromFile
	}
	return nil
}

// setFromTOML sets a flag to a value that tomlText accepts. An array repeats a repeatable flag.
func setFromTOML(flag pflag.Value, v any) error {
	items, isArray := v.([]any)
	if _, repeatable := flag.(pflag.SliceValue); !isArray || !repeatable {
		items = []any{v}
	}
	for _, item := range items {
		text, _ := tomlText(item)
		if err := flag.Set(text); err != nil {
			return err
		}
	}
	return nil
}

// tomlText is a TOML value as it would stand on the command line.
func tomlText(v any) (string, error) {
	switch v := v.(type) {
	case string:
		return v, nil
	case int64:
		return strconv.FormatInt(v, 10), nil
	case bool:
		return strconv.FormatBool(v), nil
	case []any:
		var items []string
		for _, item := range v {
			text, err := tomlText(item)
			if err != nil {
				return "", err
			}
			items = append(items, text)
		}
		return strings.Join(items, ","), nil
	}
	return "", fmt.Errorf("must be a string, an integer, a boolean, or an array of these")
}

// formatValueError describes the values that a flag accepts, in place of the parser's error.
func formatValueError(f *pflag.Flag, err error) string {
	switch f.Value.Type() {
	case "bool":
		return "must be true or false"
	case "duration":
		return "must be a duration, such as 50ms, 2s or 10m"
	case "float64":
		return "must be a number"
	case "uint16":
		return "must be an integer from 0 to 65535"
	case "uint64", "int", "int64":
		if errors.Is(err, strconv.ErrRange) {
			return "the number is out of range"
		}
		return "must be a whole number"
	}
	return err.Error()
}

// shown is what the status says of the flags: those given, with their values.
func shown(fs *pflag.FlagSet, from sources) map[string]string {
	values := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(from)) {
		if f := fs.Lookup(name); f != nil {
			values[name] = strings.TrimSpace(f.Value.String())
		}
	}
	return values
}
