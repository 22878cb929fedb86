// Package command assembles and runs the command line that drystone and every service share.
//
// Run builds the tree of commands for a cli.App, and derives one command from each of the
// application's operations. The small shared commands are here, and the large ones in the packages
// whose names end in "cmd". All of them build on package cli.
package command
