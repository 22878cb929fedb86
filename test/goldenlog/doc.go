// Package goldenlog tests that this build applies the entries of a released cluster version as
// that release did.
//
// The log holds scripts, so the table of Redis commands is a stored format, with its options, error
// texts and prices. testdata/versionN.jsonl.gz has encoded commands with the reply, cost, steps and
// state hash that the release of version N gave them. testdata/versionN.constants has its numeric
// constants and error texts, which also pins the limits and errors that no small log reaches.
//
// A recording never changes. If a test fails, put the change behind the next cluster version. To
// record a version at its release, add its commands to testdata/commands.txt, raise
// api.ReleasedVersion, and run
//
//	go test ./test/goldenlog -record
package goldenlog
