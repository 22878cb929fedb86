package scenario

import (
	"embed"
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/charset"
	"github.com/drystone-store/drystone/internal/base/input"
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
		read, file = readFile, name
	} else if !slices.Contains(Names(), name) {
		return nil, fmt.Errorf("unknown scenario %q; --scenario list prints the built-in ones, and "+
			"the name of your own file must end in .txt", name)
	}
	text, err := read(file)
	if err != nil {
		return nil, fmt.Errorf("cannot read the scenario: %w", err)
	}
	return Parse(strings.TrimSuffix(name, ".txt"), string(text), settings, steps)
}

const maxFileBytes = 1 << 20

// readFile returns the text of a user's scenario as UTF-8, without a byte-order mark.
func readFile(path string) ([]byte, error) {
	raw, err := input.ReadFile(path, maxFileBytes)
	if err != nil {
		return nil, err
	}
	text, err := charset.ToUTF8(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}
