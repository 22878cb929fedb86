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
//   - a part of a string: sub, a capture, a decoded string without escapes. Steps: 2. Bytes: 24.
//   - a built string: char, rep, upper, lower, reverse, `format`, gsub, concat, an encoder's
//     result, a JSON string with escapes. Steps: 8. Bytes: 24 + its length.
//   - each piece of it, also an empty one, except in rep: a run of literal text, an element, a
//     separator, a quote, an escape, a header, a field or its padding. Steps: 1.
//   - n bytes in upper, lower, reverse, %q, a string encoded as JSON, the input of cjson.decode,
//     the pattern of `find`. Steps: n/8.
//   - a call with a pattern of n bytes, without its anchor. Steps: 4 + n/32. Bytes: 256 + 80n at
//     the run's first use.
//   - trying an item of a pattern that reads n bytes. Steps: 1 + n/8; %b n/4 more.
//   - backtracking into a repetition, also one that has no choice left. Steps: 1.
//   - plain `find` of n bytes. Steps: 4; 1 + (skipped + n)/32 wherever the first byte matches;
//     rest/32 if it fails.
//   - the iterator of gmatch. Bytes: 96.
//   - a directive of `format`; bit.tohex. Steps: 12. Bytes: tohex: 24 + its length.
//   - a finite number with a precision p and a binary exponent of ±e. Steps: 20; 60 + 3e more if p,
//     or for %f p + e/3, is above 17.
//   - table.sort of n elements. Steps: 2 for each comparison. Bytes: 48n.
//   - pow, fmod, exp, logarithms, trigonometric and hyperbolic functions. Steps: 30.
//   - min, max, the functions of bit. Steps: 1 for each argument that is read.
//   - other functions of math, except randomseed. Steps: 2.
//   - a byte of a struct format; a JSON token; a value encoded, packed or unpacked. Steps: 2; 4 for
//     a result of cmsgpack.unpack.
//   - unpacking n bytes with the option `s`; decoding a JSON escape of n bytes. Steps: n/32; n/2.
//   - a table encoded or decoded. Steps: 16; an encoder first traverses it once. Bytes: cmsgpack
//     reserves up to 16 elements.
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
