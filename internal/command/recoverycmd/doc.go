// Package recoverycmd implements the commands backup, restore, recover and inspect. Only backup
// calls a running cluster. The other commands work on backups and data directories.
package recoverycmd
