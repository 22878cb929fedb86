// Package crossarch tests that a log of Lua scripts and floating-point commands has the same effect
// on amd64 and on arm64. A cluster may have nodes of both.
package crossarch
