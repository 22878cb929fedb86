// Package servecmd implements the command serve, which runs one node. It reads the node's settings
// from flags, the environment and a file, sets up logging, opens the ports and handles signals. If
// the node fails, the error includes the steps to recover it.
//
// The health check `status --node` is here too, because it finds the local node from the same
// settings.
package servecmd
