package web_test

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// follows is a follower of node 3, which was paused: it has not been heard for a while.
func follows(s *webtest.Service) {
	s.View.NodeID, s.View.LeaderID, s.View.Role = 2, 3, "follower"
	s.View.Members = contact(9_000, -1, 9_000)
}

// minority is a node that hears nobody, while the others may go on.
func minority(s *webtest.Service) {
	leaderless(contact(-1, 9_000, 9_000))(s)
	s.View.Role = "pre_candidate"
}

func with(days ...func(*webtest.Service)) func(*webtest.Service) {
	return func(s *webtest.Service) {
		for _, d := range days {
			d(s)
		}
	}
}

func losing(s *webtest.Service) { s.Lose = true }

func quarantinedFor(reason string) func(*webtest.Service) {
	return func(s *webtest.Service) {
		s.Refuse = api.CodeQuarantined
		s.View.NodeID, s.View.Health, s.View.Reason = 3, api.HealthQuarantined, reason
	}
}

// clusterScenes are scenes of what a cluster goes through, and of requests that are repeated.
var clusterScenes = []scene{
	{"minority_push", minority, pushing(apitest.KeyHeader, "k1")},
	{"minority_read", minority, get("/v1/stacks/jobs/top")},
	{"minority_readyz", minority, get("/readyz")},
	{"minority_livez", minority, get("/livez")},
	{"minority_old_call", minority, curling("/sTop", "1")},
	{"paused_leader_keyed", with(follows, losing), pushing(apitest.KeyHeader, "k1")},
	{"paused_leader_unkeyed", with(follows, losing), pushing()},
	{"paused_leader_read", with(follows, apitest.Refusing(api.CodeNoLeader)),
		get("/v1/stacks/jobs/top")},
	{"just_elected_status_waits", func(s *webtest.Service) { s.View.Commit = 7 },
		get("/v1/status?applied=7", "Drystone-Timeout", "20ms")},
	{"just_elected_far_behind", func(s *webtest.Service) { s.View.StaleMs = api.NeverHeardMs },
		get("/readyz")},
	{"draining_readyz", func(s *webtest.Service) {}, func(f *apitest.Server) apitest.Reply {
		f.API.Gateway().Drain()
		return f.Call("GET", "/readyz", nil)
	}},
	{"bootstrapping_readyz", func(s *webtest.Service) {
		s.View.Health = api.HealthBootstrapping
		s.View.Reason = "bootstrap is waiting for node 2, node 3: a new cluster forms once all " +
			"nodes in --cluster have connected to each other"
	}, get("/readyz")},
	{"wiped", quarantinedFor("node 3 has a different data directory than the one registered in " +
		"the cluster; if the old one is lost, run `drystone member replace 3`"), pushing()},
	{"removed", quarantinedFor("node 3 was removed from the cluster"), get("/v1/stacks/jobs")},
	{"removed_while_writing", with(quarantinedFor("node 3 was removed from the cluster"),
		func(s *webtest.Service) { s.Refuse, s.Lose = "", true }), pushing(apitest.KeyHeader, "k1")},
	{"stopped_needs_upgrade", func(s *webtest.Service) {
		s.View.Health = api.HealthNeedsUpgrade
		s.View.Reason = "the node has stopped: entry 7 needs a later version"
	}, get("/readyz")},
	{"disk_full", func(s *webtest.Service) {
		s.Refuse = api.CodeNoSpace
		s.View.Health = api.HealthDiskFull
		s.View.Reason = "the disk with d is full: this node rejects writes, and resumes automatically " +
			"once space is available. Free disk space, or delete data that is no longer needed"
	}, pushing(apitest.KeyHeader, "k1")},
	{"disks_full_elsewhere", apitest.Refusing(api.CodeNoSpace), pushing()},
	{"disk_stalled", func(s *webtest.Service) {
		s.Refuse, s.View.LeaderID = api.CodeNoLeader, 0
		s.View.Health, s.View.Reason = api.HealthDiskStalled, "a write to d has been stalled for 3s"
	}, pushing()},
	{"overload_read", apitest.Refusing(api.CodeOverload), get("/v1/stacks/jobs")},
	{"overload_old_call", apitest.Refusing(api.CodeOverload), curling("/sPush", "1,10")},
	{"stale_read", minority, func(f *apitest.Server) apitest.Reply {
		f.Service.With(func(s *webtest.Service) { s.Refuse = "" })
		f.CreateStack("jobs")
		return f.Call("GET", "/v1/stacks/jobs/size?consistency=stale", nil)
	}},

	{"settled_by_a_repeat", losing, func(f *apitest.Server) apitest.Reply {
		pushing(apitest.KeyHeader, "k1")(f)
		f.Service.With(func(s *webtest.Service) { s.Lose = false })
		return pushing(apitest.KeyHeader, `"k1"`)(f)
	}},
	{"replayed", fine, func(f *apitest.Server) apitest.Reply {
		pushing(apitest.KeyHeader, "k1")(f)
		return pushing(apitest.KeyHeader, "k1")(f)
	}},
	{"replayed_missing", fine, func(f *apitest.Server) apitest.Reply {
		pop := func() apitest.Reply {
			return f.Call("POST", "/v1/stacks/jobs/pop", nil, apitest.KeyHeader, "k1")
		}
		pop()
		f.CreateStack("jobs")
		return pop()
	}},
	{"replayed_old_call", fine, func(f *apitest.Server) apitest.Reply {
		f.Curl("/sCreate", "1")
		f.Curl("/sPush", "1,10", apitest.KeyHeader, "k1")
		return f.Curl("/sPush", "1,10", apitest.KeyHeader, "k1")
	}},
	{"replayed_after_the_retention", fine, func(f *apitest.Server) apitest.Reply {
		pushing(apitest.KeyHeader, "k1")(f)
		f.Service.With(func(s *webtest.Service) { s.LogTime += 600_001 })
		return pushing(apitest.KeyHeader, "k1")(f)
	}},

	{"empty_stack", fine, func(f *apitest.Server) apitest.Reply {
		f.CreateStack("jobs")
		f.Call("POST", "/v1/stacks/jobs/pop", nil)
		return f.Call("GET", "/v1/stacks/jobs/top", nil)
	}},
	{"empty_stack_bytes", fine, func(f *apitest.Server) apitest.Reply {
		f.CreateStack("jobs")
		return f.Call("POST", "/v1/stacks/jobs/pop", nil, "Accept", "application/octet-stream")
	}},
	{"empty_stack_old_call", fine, func(f *apitest.Server) apitest.Reply {
		f.Curl("/sCreate", "1")
		return f.Curl("/sPop", "1")
	}},
	{"push_must_exist", fine, func(f *apitest.Server) apitest.Reply {
		return f.Curl("/v1/stacks/jobs/push?create=false", "10")
	}},
	{"delete_missing", fine, asking("DELETE", "/v1/stacks/jobs", "")},
	{"wrong_type_read", func(s *webtest.Service) { s.Reply = wrongType }, get("/v1/stacks/jobs/top")},
	{"bad_name_empty", fine, get("/v1/stacks//top")},
	{"not_found_slash", fine, asking("POST", "/v1/stacks/a/b/push", "")},
	{"not_found_queue", fine, asking("POST", "/v1/queues/mails/push", "")},
	{"unknown_error_code", fine, get("/errors/nonsense")},
	{"broken_body", fine, func(f *apitest.Server) apitest.Reply {
		return f.Raw("POST /v1/stacks/jobs/push HTTP/1.1\r\nHost: localhost\r\n" +
			"Transfer-Encoding: chunked\r\n\r\nzz\r\n")
	}},
	{"patch", fine, asking("PATCH", "/v1/stacks/jobs", "")},
	{"member_no_leader", with(minority,
		adminRefuses(api.CodeNoLeader, "timed out waiting for the leader")),
		asking("DELETE", "/v1/members/2", "")},
	{"member_last_voter", adminRefuses(api.CodeUnsafeChange, "node 1 is the last voter, "+
		"and a cluster needs at least one"), asking("DELETE", "/v1/members/1", "")},
	{"member_earlier_change", adminRefuses(api.CodeNoLeader, "an earlier membership change is "+
		"still in progress"), asking("POST", "/v1/members/4/promote", "")},
}
