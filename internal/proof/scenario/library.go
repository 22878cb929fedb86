package scenario

import (
	"embed"
	"fmt"
	"os"
	"slices"
	"strings"
)

//go:embed library/*.txt
var library embed.FS

// Names returns the scenarios of the library, in order.
func Names() (names []string) {
	files, err := library.ReadDir("library")
	if err != nil {
		panic(fmt.Sprintf("scenario: the library is not in the binary: %v", err))
	}
	for _, f := range files {
		names = append(names, strings.TrimSuffix(f.Name(), ".txt"))
	}
	return names
}

// Load parses a scenario of the library, or a file, whose name ends in .txt.
func Load(name string, settings, steps []string) (*Scenario, error) {
	read, file := library.ReadFile, "library/"+name+".txt"
	if strings.HasSuffix(name, ".txt") {
		read, file = os.ReadFile, name
	} else if !slices.Contains(Names(), name) {
		return nil, fmt.Errorf("unknown scenario %q; --scenario list prints the built-in ones, and "+
			"the name of your own file must end in .txt", name)
	}
	text, err := read(file)
	if err != nil {
		return nil, fmt.Errorf("cannot read the scenario: %w", err)
	}
	// Some editors begin a file with a byte-order mark.
	return Parse(strings.TrimSuffix(name, ".txt"), strings.TrimPrefix(string(text), "\ufeff"),
		settings, steps)
}
