package drystonetest

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"

	"github.com/drystone-store/drystone"
)

// repanic lets a panic that the state machine has recovered reach the test. It is called from the
// deferred function, so the new panic's stack includes the frames of the first.
func repanic(value any) { panic(value) }

// userFrames returns the stack of the current panic, from where it began up to the framework's call
// of the application. Call it from the deferred function that has recovered.
func userFrames() string {
	module := reflect.TypeFor[drystone.Context]().PkgPath()
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(3, callers)])
	var own, all strings.Builder
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		line := fmt.Sprintf("\t%s\n\t\t%s:%d\n", f.Function, f.File, f.Line)
		all.WriteString(line)
		rest, isOurs := strings.CutPrefix(f.Function, module)
		isOurs = isOurs && !strings.HasSuffix(f.File, "_test.go") &&
			!strings.HasPrefix(rest, "/examples/")
		switch {
		case isOurs && own.Len() > 0:
			return own.String()
		case isOurs && strings.HasPrefix(rest, "/drystonetest.") && rest != "/drystonetest.repanic":
			more = false // the framework itself has panicked
		case !isOurs && !strings.HasPrefix(f.Function, "runtime.") &&
			!strings.HasPrefix(f.Function, "internal/"):
			own.WriteString(line)
		}
	}
	return all.String()
}
