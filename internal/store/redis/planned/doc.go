// Package planned has the Redis commands that are parsed before they enter the log. Each has a plan
// function, which turns its arguments into operations of package redis, and a format, which writes
// their replies. Neither can reach the data.
//
// Logs hold these operations, and logged scripts replay through these plans, so they must stay. Add
// a new command to package handlers instead.
package planned
