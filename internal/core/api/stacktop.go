package api

// StackTop holds the topmost items of a stack, for display as a part of a node's state. It is not
// replicated.
type StackTop struct {
	Name  string // "": there is no stack to show
	Size  uint64
	Items [3]string // the topmost first
}
