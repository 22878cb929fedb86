package slow

import (
	"flag"
	"path"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

// sampleName is the only test that runs in a slow package, unless slow tests are requested.
const sampleName = "TestSample"

// isSampling is true if [Sample] has set the flag -short, and the user has not.
var isSampling bool

// Runner runs the tests of a package, as testing.M does.
type Runner interface{ Run() (exitStatus int) }

// Package makes all tests of a package slow, except for TestSample, which must call [Sample]. The
// package's TestMain uses the result in place of m.
func Package(m *testing.M) Runner { return slowPackage{m} }

type slowPackage struct{ m *testing.M }

func (p slowPackage) Run() int {
	flag.Parse()
	if !isAsked() {
		setFlag("test.run", "^"+sampleName+"$")
	}
	return p.m.Run()
}

// Sample runs the given tests of a slow package, so that a run without slow tests still covers some
// of the package. It sets the flag -short for them, but [Long] does not skip them. It runs none of
// them if slow tests are requested, or if the user has set -short.
//
// Every slow package must call Sample, even with no tests to run, because Sample reads TEST_SLOW
// from within a test. Go's cache of test results ignores the environment variables that only
// TestMain reads, and would otherwise reuse a result after TEST_SLOW has changed.
func Sample(t *testing.T, tests ...func(*testing.T)) {
	if isAsked() {
		return
	}
	t.Run("others", func(t *testing.T) { skip(t, slowReason) })
	if testing.Short() {
		return
	}
	isSampling = true
	setFlag("test.short", "true")
	for _, test := range tests {
		t.Run(nameOf(test), test)
	}
}

func nameOf(test func(*testing.T)) string {
	full := runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name()
	return strings.TrimPrefix(path.Ext(full), ".")
}

func setFlag(name, value string) {
	if err := flag.Set(name, value); err != nil {
		panic(err)
	}
}
