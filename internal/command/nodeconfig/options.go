package nodeconfig

import (
	"io"
	"strings"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/command/failure"
)

// optionFields has the field of drystone.Options for each flag that Options.Flags refuses.
var optionFields = map[string]string{
	"id":             "ID",
	"name":           "Name",
	"dir":            "Dir",
	"cluster":        "Cluster",
	"join":           "Join",
	"non-voter":      "NonVoter",
	"peer":           "Peer",
	"advertise-peer": "Advertise",
	"http":           "HTTP",
	"port":           "HTTP",
	"advertise-http": "URL",
	"log-format":     "Log",
	"log-level":      "Log",
	"config":         "Flags",
}

// ForOptions returns the input for a node inside another program. flags is Options.Flags. The
// caller sets the fields that Options has, and then calls Resolve.
func ForOptions(program Program, flags []string) (Input, error) {
	in := Input{Program: program, Given: map[string]string{}, embedded: true}
	fs := pflag.NewFlagSet(program.Name, pflag.ContinueOnError)
	fs.SetOutput(io.Discard)
	in.Register(fs)
	if err := fs.Parse(flags); err != nil {
		return in, failure.Usage("Options.Flags: %v", err)
	}
	if fs.NArg() > 0 {
		return in, failure.Usage("Options.Flags: %q is not a flag; write flags like --heartbeat=50ms",
			fs.Arg(0))
	}
	var err error
	fs.Visit(func(f *pflag.Flag) {
		if optionFields[f.Name] != "" {
			err = failure.Usage("Options.Flags: --%s is not allowed here; use %s instead", f.Name,
				in.setting(f.Name))
		}
		in.Given[f.Name] = strings.TrimSpace(f.Value.String())
		if warning := ZeroWarning(f); warning != "" {
			in.warnings = append(in.warnings, "Options.Flags: "+warning)
		}
	})
	return in, err
}

// setting returns the name under which the user has set a flag: --peer, or Options.Peer.
func (in *Input) setting(flag string) string {
	if field := optionFields[flag]; in.embedded && field != "" {
		return "Options." + field
	}
	return "--" + flag
}

// errorPrefix returns what precedes an error that begins with the invalid value of a flag.
func (in *Input) errorPrefix(flag string) string {
	if in.embedded {
		return in.setting(flag) + ":"
	}
	return in.setting(flag)
}

// refuseUnlessReleased returns err, the violation of a rule that Options did not have in release
// 0.5. Options that 0.5 accepted must still start a node, so they get a warning instead.
func (p *Plan) refuseUnlessReleased(err error) error {
	if in := p.input; !in.embedded || in.Listener != nil || in.Dial != nil { // 0.5 had neither
		return p.refuseUnlessMember(err)
	}
	p.warn(err.Error() + ". The node starts only because earlier releases accepted this")
	return nil
}

// refuseUnlessMember is like refuseUnlessReleased, for Options with which no release has started a
// new node.
func (p *Plan) refuseUnlessMember(err error) error {
	if !p.input.embedded || !p.me.record.isMember {
		return err
	}
	p.warn(err.Error() + ". The node starts only because it is a member already")
	return nil
}
