// Package localzone lets a test run code as on a machine in another time zone.
//
// The whole process shares time.Local, so only a test that runs alone may change it. Ask
// [IsParallel] before calling [Swap].
package localzone
