package command

import (
	"strings"

	"github.com/drystone-store/drystone/internal/core/replica"
)

// Engines are the consensus engines that --engine chooses from; the first is the default.
type Engines []replica.EngineKind

func (e Engines) names() (names []string) {
	for _, kind := range e {
		names = append(names, kind.Name)
	}
	return names
}

// String names them, as in "native or etcd".
func (e Engines) String() string { return strings.Join(e.names(), " or ") }

// Named returns the engine that a flag names.
func (e Engines) Named(name string) (replica.EngineKind, error) {
	for _, kind := range e {
		if kind.Name == keyword(name) {
			return kind, nil
		}
	}
	return replica.EngineKind{}, Usagef("--engine %s: unknown engine; must be %s", name, e)
}
