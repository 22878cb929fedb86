// Command generals lets generals on several hills agree on the hour of an attack, although their
// messengers can get lost. The first proposal that is committed wins.
package main

import (
	"errors"

	"github.com/drystone-store/drystone"
)

// Plan is what the generals have agreed on.
type Plan struct{ Hour string }

// Attack proposes an hour, and returns the one that was proposed first.
func (p *Plan) Attack(_ *drystone.Context, hour string) (string, error) {
	if hour == "" {
		return "", errors.New("an attack needs an hour")
	}
	if p.Hour == "" {
		p.Hour = hour
	}
	return p.Hour, nil
}

// Commit returns the agreed hour.
func (p *Plan) Commit(*drystone.Context, drystone.None) (string, error) { return p.Hour, nil }

func (p *Plan) decided(drystone.None) bool { return p.Hour != "" }

var (
	app    = drystone.New[Plan]("generals")
	attack = drystone.Write(app, "attack", (*Plan).Attack)
	commit = drystone.ReadWhen(app, "commit", (*Plan).decided, (*Plan).Commit) // blocks until decided
)

func main() { app.Main() }
