package redis

import "github.com/drystone-store/drystone/internal/store/execution"

// family is the operations and the commands of one type, or those that concern all types.
type family struct {
	operations []*execution.Operation
	commands   []*Command
}

// families is the one list of what this package offers.
var families = []family{
	{sharedOperations, nil},
	{stringOperations, stringCommands},
	{listOperations, listCommands},
	{hashOperations, hashCommands},
	{setOperations, setCommands},
	{bitOperations, bitCommands},
	{dictOperations, nil},
	{sortedOperations, sortedCommands},
	{streamOperations, streamCommands},
	{groupOperations, groupCommands},
	{nameOperations, nameCommands},
	{pubsubOperations, pubsubCommands},
	{scriptOperations, scriptCommands},
	{wordsOperations, nil},
	{returnOperations, nil},
	{execOperations, nil},
	{databaseOperations, nil},
	{Routed, nil},
}

// all returns a part of every family, in their order.
func all[T any](part func(family) []T) (joined []T) {
	for _, f := range families {
		joined = append(joined, part(f)...)
	}
	return joined
}
