// Package planned has the Redis commands that are parsed before they enter the log. Each has a plan
// function, which turns its arguments into operations of package redis, and a format, which writes
// their replies. Neither can reach the data.
//
// Existing logs contain these operations, and replaying a logged script runs these plans, so
// neither may be removed. Add a new command to package handlers instead.
package planned
