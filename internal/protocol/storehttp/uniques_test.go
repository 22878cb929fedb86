package storehttp_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// uniquesFields returns the fields of a push of so many values, all with one name.
func uniquesFields(count int) string {
	list := `["a"` + strings.Repeat(`,"a"`, count-1) + "]"
	return fmt.Sprintf(`"values":%s,"uniques":%s`, list, list)
}

func pushStep(fields string) string { return `{"do":"push","stack":"q",` + fields + "}" }

func TestUniquesAreCheckedBeforeTheLog(t *testing.T) {
	t.Parallel()
	f := apitest.Start(t)
	wantRefusal := func(path, body, want string) {
		t.Helper()
		a := f.JSON("POST", path, body)
		a.WantProblem(t, 400, "bad_request", "not_applied")
		if !strings.Contains(string(a.Body), want) {
			t.Errorf("%.80s gets %s", body, a.Body)
		}
	}
	for fields, want := range map[string]string{
		`"values":["1"],"uniques":[]`:                                   "uniques is empty",
		`"values":["1","2"],"uniques":["a"]`:                            "1 name, and the request has 2 values",
		`"values":["1","2"],"uniques":["a",""]`:                         "Item 2 of uniques",
		`"values":["1"],"uniques":["a"],"unique":"b"`:                   "both unique and uniques",
		uniquesFields(501):                                              "at most 500 names",
		`"values":["1"],"uniques":["` + strings.Repeat("x", 257) + `"]`: "1 to 256 bytes",
	} {
		wantRefusal("/v1/stacks/q/push", "{"+fields+"}", want)
		wantRefusal("/v1/txn", `{"then":[`+pushStep(fields)+"]}", want)
	}
	half := pushStep(uniquesFields(251))
	wantRefusal("/v1/txn", `{"then":[`+half+","+half+"]}", "at most 500 names")
	wantRefusal("/v1/txn", `{"then":[`+half+`],"else":[`+half+"]}", "at most 500 names")
}

// The second step must not inherit the names of the first, whose parser it shares.
func TestUniquesReportTheirDuplicates(t *testing.T) {
	t.Parallel()
	f := apitest.Start(t)
	a := f.JSON("POST", "/v1/txn", `{"then":[`+
		pushStep(`"values":["MQ==","Mg==","Mw=="],"encoding":"base64","uniques":["ü","ü","b"]`)+","+
		pushStep(`"values":["4"]`)+","+pushStep(`"value":"5","uniques":["b"]`)+"]}")
	ids := regexp.MustCompile(`"job":(\d+)`).FindStringSubmatch(string(a.Body))
	if ids == nil {
		t.Fatalf("the reply is %s", a.Body)
	}
	var first int
	fmt.Sscan(ids[1], &first)
	want := fmt.Sprintf(`[{"size":2,"job":%d,"duplicates":[{"position":1,"job":%[1]d}]},{"size":3},`+
		`{"size":3,"duplicates":[{"position":0,"job":%d}]}]`, first, first+1)
	got := regexp.MustCompile(`,"index":\d+`).ReplaceAllString(string(a.Body), "")
	if !strings.Contains(got, want) {
		t.Errorf("the reply is %s, want the results %s", a.Body, want)
	}
}
