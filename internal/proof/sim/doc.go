// Package sim runs whole replicas, the code that production runs, against a simulated network,
// disks and clocks that fail in many ways. It uses one thread and virtual time.
//
// The seed determines everything: the size of the cluster, which classes of faults it suffers and
// how often, how tiny its limits are, and what its clients do. After a safety phase full of faults
// comes a liveness phase without any, in which the cluster must recover within a bound. Throughout,
// a checker compares what the nodes do with Figure 3's five properties and with what their disks
// hold, and an oracle compares every answer and every read with the committed log.
//
// Read the files in this order: plan and focus (what a seed draws), world (time and events), host,
// membership, open and contacts (a node among others), loop, writer and applier (a node without
// goroutines), clock and flags, network, faults, diskfaults, rot, repair, disks, operators,
// clients, sessions, keys, waiting, blocking, settle and oracle, truth (the reference model), check
// and configurations, live, trials, slowapply, slowlink, narrow and leaving.
//
// internal/proof/README.md explains how to run it, and README.md how to read a trace.
// plan.go lists the faults.
//
// # Terms
//
//   - To draw a value is to choose it at random, from the seed. The plan holds the values that are
//     drawn before the run begins. To plan an event is to schedule it in virtual time.
//   - A machine (type server) is a simulated computer with a data directory, which runs one node.
//   - A founder is one of the nodes that form the cluster. A joiner is a node that joins it later.
//   - An operator is a simulated person who administers the cluster, for example its membership.
//   - A mark counts how often a run reaches an interesting state. Its comment describes that state.
//     Many seeds together must reach every mark.
//   - The model (type truth) executes the committed log, and gives the expected answers.
//   - A trial, in this package, is a directed test near the end of a run. It injects chosen faults
//     into the healthy cluster, and checks the reaction.
//   - A scenario (type story) is a scripted run, in place of random faults.
//
// # Properties of consensus
//
// A failed run names the property that it has violated.
//
//   - Election Safety, Leader Append-Only, Log Matching, Leader Completeness, State Machine Safety:
//     the five properties of the paper's Figure 3.
//   - Committed On Quorum, Elected By Quorum: a majority has the committed entry, or the vote, on
//     its disks; both majorities during a change of members.
//   - Own-Term Commit: a leader commits entries of earlier terms only with one of its own (§5.4.2).
//   - Durable First: no message claims more than its sender's disk holds, and only durable entries
//     are applied.
//   - Honest Acknowledgement: a follower acknowledges only what the leader's log holds too.
//   - One Vote: a data directory gives one vote in a term, to a node that asked for it.
//   - Durability, Recovery: a node that starts finds everything that was durable. After a clean
//     stop, damage to its last write does not pass for a torn write.
//   - Monotony: term, commit index and applied index never decrease, nor does a leader's
//     matchIndex.
//   - Equal State: nodes that have applied the same entries have the same state.
//   - Identity: a member keeps its identity, no two directories become members under one
//     incarnation, and one cluster forms.
//   - One List: two nodes that call Bootstrap connect only if their programs have the same list of
//     founders, and a node that has confirmed a list enters no other cluster.
//   - Hints Only: a node presents itself at an address of --cluster only after a member has
//     answered there.
//   - True Alarm: a node stops because of a peer's messages only if its directory has lost data or
//     is an older copy.
//   - Read Quorum: a leader grants a read as soon as a majority of the voters has confirmed its
//     leadership, and no earlier. A follower's ReadIndex request counts as its confirmation.
//   - Check Quorum: a leader without a majority steps down.
//   - Disk Timeout: a leader whose disk hangs is replaced in time; one with a slow disk stays.
//   - Apply Timeout: a node whose applier hangs neither keeps nor takes the leadership; if all
//     hang, the leader stays.
//   - Narrow Link: while entries take longer than an election timeout, the term does not rise,
//     rounds of reads go on, and nothing is sent twice. A leader whose entries do not arrive at all
//     is replaced.
//   - Bounded Waste: a follower that makes no progress gets a bounded number of repeated messages
//     and bytes, apart from a small allowance for each heartbeat.
//   - Catch Up: a follower that needs a snapshot catches up behind a slow link, under load.
//
// # Properties of membership
//
//   - One Change: membership changes happen one at a time, through joint consensus.
//   - Enough Left: voters are removed only if the leader is in contact with a majority of the
//     remaining voters.
//   - May Leave: once a voter has been let go (a stop that waits has allowed it to end, or its
//     removal or replacement has begun), the others can commit without it.
//   - Log Decides: a node uses the latest configuration of its snapshot and log.
//   - Caught Up First: a learner becomes a voter only when it has nearly the whole log.
//   - Fit To Vote: a new voter has the entry that admitted it, and all entries that were committed
//     10 s ago. It has space for writes, unless the other voters lack that too.
//   - Non-Voters: a member that joined as a non-voter stays one, also when it is replaced or
//     repaired, until an operator promotes it; no flag changes a member's role.
//   - Voters Only: only voters campaign and lead; a removed leader steps down once its removal is
//     committed.
//   - Safe Repair: a quarantined node changes no file until its removal is committed, and no repair
//     removes a connected member.
//   - Old Directory, Directories: a data directory that was removed, replaced or rolled back never
//     takes part again.
//   - No Disruption: a node with a live leader ignores other candidates, and only the target of a
//     transfer claims to be one.
//   - Names: a name has one owner; a replacement gets the ID of its name; a free name is registered
//     or admitted in the end.
//   - Added First: a waiting node is admitted only at an operator's request, or under a vacant ID.
//   - Told Of Membership: the response to a membership request is correct.
//   - Cluster Version: the cluster version rises only when every member supports the new one,
//     and no new request is applied below the floor.
//
// # Properties of requests
//
//   - Exactly Once: an acknowledged write was executed once, a rejected one never, and one with an
//     unknown outcome at most once; a final request status never changes.
//   - True Time: the wall clock by which entries deliver and expire is not ahead of the true time,
//     nor set back behind it, unless a majority's clocks were. It may be off by 1.1 s, plus the
//     possible drift of monotonic clocks.
//   - Right Answer: each response equals the reference model's, and each rejection has the right
//     reason.
//   - Idle Ticks: a tick that an idle node may skip has no effect; checked in the half of the seeds
//     in which nodes run such ticks.
//   - Skipped Ticks: in the other half, nodes skip these ticks as real nodes do, and the engine
//     gets each of them before any message.
//   - No Offer Lost: a blocking request sleeps only if another waiter has been woken for each
//     available item. If its operation is ready, a waiter with an equal operation must be awake.
//     On a limited stack, pops and reserves count apart: a pop is awake for each item, and a
//     reserve for each item that has a free lease. Under a rate one reserve is enough, while there
//     is a token, because its delivery refills the bucket and wakes the next ones.
//   - Early Reserve: only a reserve that allows a second delivery, and is first in all its queues,
//     makes an attempt right behind a push. Its node must have a leader, must have accepted the
//     push, and must not have found the stack paused or limited. If the attempt takes nothing, the
//     reserve keeps its place and goes on waiting. The attempt does not hold it at a node that is
//     cut off. An entry offers no item that it has delivered itself.
//   - Concurrency Limit: no reserve raises the open leases of a stack above its limit.
//   - Rate Limit: since a stack's rate was last changed, no half-open period of log time has more
//     deliveries than the rate. The check counts deliveries, and ignores the token bucket.
//   - Group Order: the jobs of a job group start in the order of their arrival. A job with a
//     concurrency of 1 starts only when all earlier jobs of its group are gone. From cluster
//     version 15 on, if a group is cancelled, the parked jobs that still start are a prefix of all
//     its parked jobs.
//   - Group Bound: a job starts only while its group has fewer leases than its concurrency.
//   - Group Turn: a job group has at most one job in the stack. If it has none, its leases or
//     retries must be what holds back its first parked job. So No Offer Lost covers the wake-ups of
//     job groups too.
//   - Strict Wait: a service's blocking write runs only when it is ready, and no attempt starts in
//     the last moment of its timeout.
//   - Equal Draws: a request draws the same random numbers on every node, and no other request
//     draws them.
//   - Linearizability: a read shows everything that was acknowledged before it began.
//   - Honest Age: a stale read is no older than its response reports.
//   - Deadline: every caller gets a response before its deadline.
//   - Honest Status: a node reports its own state, its leader and its closed connections correctly,
//     and is healthy only if it can serve.
//   - Liveness, Stability, Quiescence: a healthy cluster makes progress, keeps its leader, and
//     becomes idle.
//   - Assertion: no assertion fails in any package.
//   - Scenario: the scenario's expectations hold.
//   - Wire, Apply, Snapshots, Addressing, Bootstrap: no node sends, applies or transfers data that
//     another node cannot use.
//
// The checkers do not trust a node's own view. For example, a lagging node may leave a blocking
// read asleep although the node's own state could answer the read. The checker accepts this only if
// it has itself seen that the read would block on the leader's newer state, and the reference model
// agrees.
//
// Only the check that a cluster becomes idle (Quiescence) relies on a node's report, because only
// the node knows whether it still holds state for its callers.
package sim
