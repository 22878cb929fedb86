package planned

import "slices"

// Commands has all commands of this package: those whose plans parse the arguments into specific
// operations.
var Commands = slices.Concat(stringCommands, listCommands, hashCommands, setCommands,
	bitCommands, sortedCommands, streamCommands, nameCommands, pubsubCommands)
