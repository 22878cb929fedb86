// Package devcmd implements the command dev and its subcommands. Package dev supervises the cluster
// that they control.
package devcmd
