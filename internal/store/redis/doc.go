// Package redis has the Redis operations on data, and the types in which all Redis commands are
// declared. It uses no connection, gateway or clock, so it can run while an entry is applied.
//
// A Command turns its arguments into a Plan. A plan has steps, which are operations, and a Format,
// which writes their replies to a ReplyWriter. A connection sends the steps through the log, and
// formats the replies as RESP afterwards. A script executes the steps at once, within its entry,
// and formats the replies as Lua values.
//
// The commands are in the packages below this one. Each imports only packages earlier in this list:
//
//   - planned has the older commands, whose plans use the operations of this package.
//   - checked gives a handler its access to the data.
//   - handlers has the newer commands, each of which is a table row and a function.
//   - scripting runs Lua scripts, which call the commands of planned and handlers.
//   - dispatch joins all their tables, and executes transactions and pipelines.
//
// # Terms
//
//   - An operation is declared by the struct of its arguments, such as Trim. The comment on that
//     struct describes the operation and its Reply. "The code" is Reply.Code.
//   - A name is what Redis calls a key, and holds an object of any type. The keyspace's type Key is
//     a Redis string, and its type Stack is a Redis list.
//   - A member is an element of a keyspace.Dict: a field of a hash, a member of a set or a sorted
//     set, or an entry of a stream. Its rank is its position in the object.
//   - A packed object is a small Dict whose members are stored in one slice instead of in trees.
//   - To charge or pay is to count work or memory against the request's execution.Budget. A step in
//     a price is the unit of that work, and is unrelated to the steps of a plan.
//   - A trial is the first attempt at a request, with low limits (trial.go).
//
// # Costs
//
// In general, a Redis command takes time in proportion to the data that it touches:
//
//   - LINSERT, LREM and LPOS walk the list up to their item, as in Redis.
//   - KEYS walks all keys that begin with the literal prefix of its pattern. If your token has a
//     prefix, DBSIZE walks all keys with that prefix.
//   - A write into the middle of a string copies the whole string. This is the only case in which
//     the cost grows with the object's size here but not in Redis.
//   - A blocking pop in a pipeline is several times slower, because it needs a request of its own.
//   - The time to remove a range grows with the number of members removed or the number that
//     remain, whichever is smaller.
//   - Unions, intersections and differences take O(n log n) for n members in all sources. Above
//     262,144 members, SUNION and SDIFF walk all sets side by side, so their memory stops growing.
//
// prices.go has the steps and bytes that a command is charged. `go test -C test/redisclients -run
// '^$' -bench Costs -benchtime 1x` times every command against redis-server. `make housekeeping`
// times the bulk operations of BullMQ, asynq, RQ and Sidekiq on up to 100,000 jobs.
package redis
