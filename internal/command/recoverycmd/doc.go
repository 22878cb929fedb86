// Package recoverycmd implements the commands backup, restore, recover and inspect. Only backup
// calls a running cluster. The other commands work on backups and data directories.
//
// A source is what restore and inspect read: a backup file, the data directory of a stopped node,
// or a subfolder. A subfolder holds one node's continuous backup, within the folder of
// `serve --backup-to`. A survivor is the data directory from which recover rebuilds a cluster.
//
// One log entry may hold several writes. A write is a request, or one step of a Redis pipeline,
// that may change a user's data. The user names it as INDEX or INDEX.N, and restore can leave out
// that write and all later ones (--before).
package recoverycmd
