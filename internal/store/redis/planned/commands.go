package planned

import "slices"

// Commands has the commands that are planned into operations of their own.
var Commands = slices.Concat(stringCommands, listCommands, hashCommands, setCommands,
	bitCommands, sortedCommands, streamCommands, nameCommands, pubsubCommands)
