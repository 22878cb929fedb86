// Package cli is the base of every command. App describes the application, and Globals holds the
// global flags and the state of the running command.
//
// A command calls a cluster through Globals.Call, which converts a client error to a Failure with
// an exit status and advice. The package also parses arguments, completes them for shells, and
// formats output. Values are printed to standard output, one per line. All other messages go to
// standard error.
package cli
