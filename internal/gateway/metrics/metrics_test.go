package metrics

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

// leaderSample is a leader with every optional metric, and one voter that does not respond.
func leaderSample() Sample {
	none, seven := uint64(0), uint64(7)
	return Sample{
		Status: api.Status{
			Version: "v1", Engine: "native", NodeID: 1, LeaderID: 1, Role: "leader",
			Queues: api.QueueStats{Known: true},
			Health: api.HealthDegraded, Members: []api.MemberStatus{
				{ID: 1, Voter: true, Responding: true, Lag: &none, Availability: api.VoterAvailable},
				{ID: 2, Voter: true, Responding: true, Lag: &none, Availability: api.VoterAvailable},
				{ID: 3, Voter: true, Lag: &seven, Availability: api.VoterSilent},
				{ID: 4, Responding: true, Lag: &none},
				{ID: 5, NonVoter: true, Responding: true}, {ID: 6, NonVoter: true},
			},
		},
		LimitRefusals: map[string]uint64{"name": 1},
		BacksUp:       true, CertificateExpiry: map[string]time.Time{"ca": time.Unix(100, 0)},
		ClientCAExpiry: time.Unix(200, 0),
		AuthFailures:   map[string]map[string]uint64{"http": {"forbidden": 2}},
	}
}

func wantLines(t *testing.T, m *Metrics, lines ...string) {
	t.Helper()
	text := string(m.Text())
	for _, line := range lines {
		if !strings.Contains(text, "\n"+prefix+line+"\n") {
			t.Errorf("the metrics lack %s", line)
		}
	}
}

func TestGauges(t *testing.T) {
	m := New(leaderSample)
	wantLines(t, m, `build_info{engine="native",version="v1"} 1`, `health{state="degraded"} 1`,
		`health{state="ok"} 0`, "is_leader 1", "voters 3", "voters_reachable 2",
		"non_voters 2", "non_voters_reachable 1",
		`peer_lag_entries{peer="3"} 7`, "backup_last_success_timestamp_seconds 0",
		`certificate_expiry_timestamp_seconds{use="ca"} 100`, "client_ca_expiry_timestamp_seconds 200")
	if strings.Contains(string(m.Text()), `peer="1"`) {
		t.Error("the leader is listed as its own peer")
	}
}

func TestOptionalGaugesAreAbsent(t *testing.T) {
	text := string(New(func() Sample { return Sample{DiskFreeBytes: -1} }).Text())
	for _, name := range []string{"backup_", "certificate_", "client_ca_", "disk_free", "peer_lag"} {
		if strings.Contains(text, prefix+name) {
			t.Errorf("a node without it has the metric %s", name)
		}
	}
}

func TestErrorCodesAreBounded(t *testing.T) {
	m := New(leaderSample)
	m.ObserveRequest("add", "applied", "bad\xff\"\n", 0, 1)
	for i := range 3 * maxRequestSeries {
		m.ObserveRequest("add", "applied", fmt.Sprint("code", i), 0, 1)
	}
	m.ObserveRequest("get", "", "", 0, 1)
	wantLines(t, m, `requests_total{code="other",operation="add",outcome="applied"} 2001`,
		`requests_total{code="bad?\"\n",operation="add",outcome="applied"} 1`,
		`requests_total{code="",operation="get",outcome=""} 1`)
}

func TestConcurrentRequestsAreAllCounted(t *testing.T) {
	m := New(leaderSample)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for i := range 100 {
				m.ObserveRequest("push", "not_applied", fmt.Sprint(i%10), time.Millisecond, 1)
			}
		})
	}
	wg.Wait()
	wantLines(t, m, `requests_total{code="3",operation="push",outcome="not_applied"} 80`,
		`request_duration_seconds_count{operation="push"} 800`)
}

func TestDurationsOfAllOutcomesShareAHistogram(t *testing.T) {
	m := New(leaderSample)
	m.ObserveRequest("push", "applied", "", time.Millisecond, 16)
	m.ObserveRequest("push", "unknown", "outcome_unknown", 2*time.Minute, 1)
	wantLines(t, m, `requests_total{code="",operation="push",outcome="applied"} 16`,
		`request_duration_seconds_bucket{operation="push",le="0.0005"} 0`,
		`request_duration_seconds_bucket{operation="push",le="0.001"} 16`,
		`request_duration_seconds_bucket{operation="push",le="60"} 16`,
		`request_duration_seconds_bucket{operation="push",le="+Inf"} 17`,
		`request_duration_seconds_sum{operation="push"} 120.016`)
}

func TestQueueLabelsAreDistinctText(t *testing.T) {
	m := New(leaderSample)
	for name, label := range map[string]string{
		"é\n\\": `é\n\\`, `"a"`: `\"a\"`, "\x1b": `\"\\x1b\"`, "\xff": `\"\\xff\"`,
		`"\xff"`: `\"\\\"\\\\xff\\\"\"`,
	} {
		text := string(m.Text(Queue{Name: name, Database: 2, Waiting: 3, RedisOnly: true}))
		want := `queue_items{db="2",queue="` + label + `",state="waiting"} 3`
		if !strings.Contains(text, want) || strings.Count(text, "queue=") != 2 {
			t.Errorf("%q: want only the age and %s", name, want)
		}
	}
}

func TestQueueGroupsHaveALabel(t *testing.T) {
	text := string(New(leaderSample).Text(Queue{Name: "list", RedisOnly: true},
		Queue{Name: "s", Group: "g", IsGroup: true, Reserved: 2}, Queue{Name: "s", IsGroup: true}))
	want := `queue_items{db="0",group="g",queue="s",state="reserved"} 2`
	if !strings.Contains(text, want) || strings.Count(text, "queue=") != 8 {
		t.Errorf("want five counts and three ages, with %s:\n%s", want, text)
	}
}
