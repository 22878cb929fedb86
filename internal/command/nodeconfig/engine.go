package nodeconfig

import (
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// Engines are the consensus engines that --engine chooses from; the first is the default.
type Engines []replica.EngineKind

// OrNative returns e, or only the native engine if e is empty.
func (e Engines) OrNative() Engines {
	if len(e) == 0 {
		return Engines{replica.Native}
	}
	return e
}

// Names returns the names of the engines.
func (e Engines) Names() (names []string) {
	for _, kind := range e {
		names = append(names, kind.Name)
	}
	return names
}

// String names them, as in "native or etcd".
func (e Engines) String() string { return strings.Join(e.Names(), " or ") }

// Named returns the engine that a flag names.
func (e Engines) Named(name string) (replica.EngineKind, error) {
	for _, kind := range e {
		if kind.Name == words.Keyword(name) {
			return kind, nil
		}
	}
	return replica.EngineKind{}, failure.Usage("--engine %s: unknown engine; must be %s", name, e)
}
