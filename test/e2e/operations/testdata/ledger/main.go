// Command ledger is a service for the tests of backups. One of its operations is named backup.
package main

import "github.com/drystone-store/drystone"

// Ledger is the state.
type Ledger struct{ Lines []string }

func (l *Ledger) add(_ *drystone.Context, line string) (int, error) {
	l.Lines = append(l.Lines, line)
	return len(l.Lines), nil
}

func (l *Ledger) wipe(*drystone.Context, drystone.None) (int, error) {
	l.Lines = nil
	return 0, nil
}

func (l *Ledger) lines(*drystone.Context, drystone.None) ([]string, error) { return l.Lines, nil }

func main() {
	app := drystone.New[Ledger]("ledger")
	drystone.Write(app, "add", (*Ledger).add)
	drystone.Write(app, "wipe", (*Ledger).wipe)
	drystone.Read(app, "backup", (*Ledger).lines)
	app.Main()
}
