// Package simdisk is a simulated disk, for the simulator and for tests. Its Mem implements
// disk.Dir, and loses what was not synced at a simulated power failure (mem.go: Crash). It can also
// fail, fill up and corrupt its files. An Atlas judges which of these losses a cluster must survive.
package simdisk
