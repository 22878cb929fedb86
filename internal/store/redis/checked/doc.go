// Package checked gives the handler of a Redis command its only access to the data. The methods of
// Call check each name against the prefix of the caller's token, check its type, and charge the
// request's budget. Handlers are in another package, so they cannot reach the keyspace behind a
// Call.
package checked
