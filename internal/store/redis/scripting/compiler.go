package scripting

import (
	"strings"

	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// program is a compiled script. Each stored script keeps its program in keyspace.Script.Compiled,
// so running it never compiles it again.
type program struct {
	main       lua.Value
	hasShebang bool
	noWrites   bool
}

// Compile sets a script's compiled form, or returns the error to send to the client.
func Compile(script *keyspace.Script) (err error) {
	defer func() {
		if recover() != nil {
			err = redis.ErrInterpreter
		}
	}()
	p, source := &program{}, script.Text
	if strings.HasPrefix(source, "#!") {
		end := strings.IndexByte(source, '\n')
		if end < 0 {
			return redis.ReplyError("ERR Invalid script shebang")
		} else if err := p.readShebang(source[:end]); err != nil {
			return err
		}
		source = source[end:] // keeps the line break, so that errors have the right line numbers
	}
	compiled, err := lua.Compile("@user_script", source)
	if err != nil {
		return redis.ReplyError("ERR Error compiling script (new function): " + err.Error())
	}
	p.main, script.Compiled = compiled.Value(), p
	return nil
}

// readShebang reads a line such as "#!lua flags=no-writes".
func (p *program) readShebang(line string) error {
	p.hasShebang = true
	words := strings.FieldsFunc(line, func(r rune) bool {
		return strings.ContainsRune(redis.Spaces, r)
	})
	if words[0] != "#!lua" {
		return redis.ReplyError("ERR Unexpected engine in script shebang: " + words[0])
	}
	for _, option := range words[1:] {
		flags, ok := strings.CutPrefix(option, "flags=")
		if !ok {
			return redis.ReplyError("ERR Unknown lua shebang option: " + option)
		} else if flags == "" {
			continue
		}
		for flag := range strings.SplitSeq(flags, ",") {
			switch flag {
			case "no-writes":
				p.noWrites = true
			case "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys":
			default:
				return redis.ReplyError("ERR Unexpected flag in script shebang: " + flag)
			}
		}
	}
	return nil
}
