// Package library provides the libraries that Redis 7.0 offers to scripts: string, table, math,
// bit, struct, cjson and cmsgpack. Package lua has the base library and coroutines.
//
// Every function counts its work and memory with the run's meter. Results, error messages and
// counts decide what a log entry does, so they are a format.
//
// # Costs
//
// A library function pays the usual costs of package lua for its calls, results, table accesses,
// conversions and errors. In addition, it pays for the following work:
//
//   - returning a substring: the result of sub, a capture, or a decoded string without escapes.
//     Steps: 2. Bytes: 24.
//   - building a string: the result of char, rep, upper, lower, reverse, `format`, gsub, concat or
//     an encoder, or a decoded JSON string with escapes. Steps: 8. Bytes: 24 + its length.
//   - each piece that is added to such a string, even an empty piece. Steps: 1. A piece is a run of
//     literal text, an element, a separator, a quote, an escape, a header, a field or its padding.
//     rep pays for no pieces.
//   - reading n bytes one by one: in upper, lower, reverse and %q, in a string that is encoded as
//     JSON, in the input of cjson.decode, and in the pattern of `find`. Steps: n/8.
//   - a call with a pattern of n bytes, not counting a ^ that anchors it. Steps: 4 + n/32. Bytes:
//     256 + 80n when the run first uses that pattern.
//   - trying one item of a pattern, if the item reads n bytes. Steps: 1 + n/8, and n/4 more for %b.
//   - backtracking into a repetition, even if it has no choice left. Steps: 1.
//   - a plain `find` for a string of n bytes. Steps: 4, plus 1 + (the bytes skipped + n)/32 at each
//     place where the first byte matches. If it fails, also the remaining bytes / 32.
//   - the iterator of gmatch. Bytes: 96.
//   - a directive of `format`, or a call of bit.tohex. Steps: 12. Bytes, for tohex only: 24 + the
//     result's length.
//   - formatting a finite number that has the binary exponent ±e with a precision p. Steps: 20, and
//     60 + 3e more if it needs over 17 digits. The digits are taken to be p, or p + e/3 for %f.
//   - table.sort of n elements. Steps: 2 for each comparison. Bytes: 48n.
//   - pow, fmod, exp, logarithms, trigonometric and hyperbolic functions. Steps: 30.
//   - min, max, the functions of bit. Steps: 1 for each argument that is read.
//   - other functions of math, except randomseed. Steps: 2.
//   - a byte of a struct format; a JSON token; a value encoded, packed or unpacked. Steps: 2; 4 for
//     a result of cmsgpack.unpack.
//   - unpacking n bytes with struct's option `s`. Steps: n/32. Decoding a JSON escape of n bytes
//     takes n/2.
//   - encoding or decoding a table. Steps: 16, and an encoder pays for an extra traversal of the
//     table. Bytes: cmsgpack's decoder reserves space for up to 16 elements.
//   - cjson.new. Bytes: 4,096 and its table.
//
// # Results
//
// The following behaviour is fixed too, so that all nodes get the same results:
//
//   - table.sort is a stable merge sort. It sorts the first n/2 elements, then the others, and
//     merges them by testing whether the right element is less than the left.
//   - math.random is POSIX's lrand48. The store supplies the seed for each run of a script.
//   - Floating-point functions come from internal/store/lua/portable, which rounds each operation
//     explicitly, so that all processors agree.
//   - Converting a number to an integer gives the same result as in C on amd64.
//   - Every NaN is encoded with the bits that 0/0 has on amd64.
//
// `go test -C test/redisclients -run TestLua -lua-programs 20000` generates Lua programs, and
// compares their results in drystone and in redis-server.
package library
