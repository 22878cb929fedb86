// Package goldenlog tests that this build applies the entries of a released cluster version as
// that release did.
//
// The log holds scripts, which call Redis commands by name. So the table of Redis commands is a
// stored format, including its options, error messages and costs. testdata/versionN.jsonl.gz holds
// encoded commands, each with the reply, cost, steps and state hash that it had in the release of
// version N. testdata/versionN.constants holds that release's numeric constants and error messages,
// and so also pins the limits and errors that no small log reaches.
//
// A recording never changes. If a test fails, put the change behind the next cluster version. To
// record a version at its release, add its commands to testdata/commands.txt, raise
// api.ReleasedVersion, and run
//
//	go test ./test/goldenlog -record
package goldenlog
