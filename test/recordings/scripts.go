package main

// rule is a rule of Raft, with a script that loses data if the rule is broken. The web page gets
// the exported fields.
type rule struct {
	ID       string `json:"id"`
	Title    string `json:"title"`
	About    string `json:"about"`
	Section  string `json:"section"` // the section of the Raft paper
	File     string `json:"file"`
	Function string `json:"function"`
	mutant   string
	script   func(*cluster)
}

var rules = []rule{
	{"one-vote", "One vote in a term", "A node votes for at most one candidate in each term.",
		"§5.2", "raft/election.go", "onRequestVote", "A20", oneVote},
	{"election-restriction", "The election restriction",
		"A node does not vote for a candidate whose log is behind its own.",
		"§5.4.1", "raft/election.go", "upToDate", "A21", electionRestriction},
	{"previous-entry", "Check the previous entry",
		"A follower accepts an entry only if the one before it matches the leader's.",
		"§5.3", "raft/replication.go", "onAppendEntries", "B20", previousEntry},
	{"older-term", "No commit of an older term by counting",
		"A majority commits an entry only if it is from the leader's own term.",
		"§5.4.2, Figure 8", "raft/commit.go", "advanceCommit", "B1", olderTerm},
	{"sync", "Sync before the reply", "A follower confirms an entry only once it is on its disk.",
		"§5, Figure 2", "raft/replication.go", "onAppendEntries", "B21", syncBeforeReply},
}

func oneVote(c *cluster) {
	c.cut(1, 3)
	c.say("follower 0 |, follower 0 |, follower 0 |",
		`Three new nodes need a leader. Each election has a number, its term, and two votes of three
		win it. The link between n1 and n3 is cut, but both can reach n2.`)

	c.expire(1, 3)
	c.deliver(2)
	c.say("candidate 1 |, follower 0 |, candidate 1 |",
		`n1 and n3 timed out together. Both are candidates in term 1, and each has its own vote. Next,
		both ask n2 for the deciding vote.`)

	c.deliver(2)
	c.sayBroken("leader 1 |-, follower 1 |, leader 1 |-",
		`Here is the bug: n2 voted for both. Term 1 has two leaders, and neither knows of the other.
		Each begins its log with an empty entry, a no-op.`)
	c.saySound("leader 1 |-, follower 1 |, candidate 1 |",
		`Here is the rule: n2 voted for n1, so it refused n3. Only n1 leads. It begins its log with an
		empty entry, a no-op.`)

	c.deliverAll()
	c.push(1, "A")
	c.deliverAll()
	const pushed = `The client pushed A at n1. With n2's copy, a majority has it as entry 2. So n1
		put A on its stack, and acknowledged it: a promise that A will not be lost.`
	c.sayBroken("leader 1 -A|, follower 1 -|A, leader 1 -|; ok A", pushed)
	c.saySound("leader 1 -A|, follower 1 -|A, candidate 1 |; ok A", pushed)

	c.push(3, "B")
	c.deliverAll()
	c.sayBroken("leader 1 -A|, follower 1 -|A, leader 1 -B|; ok AB",
		`The client pushed B at n3, which also made it entry 2 of term 1. Nodes compare only an
		entry's index and term, never its value. So n2 took B for its A, and confirmed it. n3
		acknowledged B, but has the only copy.`)
	c.saySound("leader 1 -A|, follower 1 -|A, candidate 1 |; ok A",
		`The client tried to push B at n3. n3 has no leader, and refused. The client knows that B is
		not stored, and can retry at another node.`)

	c.crash(3)
	c.heartbeat()
	c.sayBroken("leader 1 -A|, follower 1 -A|, down 1 -|B; ok AB",
		`n3 failed for good, which three nodes should survive. n1 and n2 carry on, but neither has B.
		It was acknowledged, and it is lost.`)
	c.saySound("leader 1 -A|, follower 1 -A|, down 1 |; ok A",
		`n3 failed for good. n1 and n2 carry on, and both have A, the only acknowledged value.`)
}

func electionRestriction(c *cluster) {
	c.beginWithLeader()
	c.cut(3, 1, 2)
	c.say("leader 1 -|, follower 1 -|, follower 1 -|",
		`n1 leads, and n3 is cut off. Each log, below the ring, has one no-op: the empty entry with
		which every leader begins its term.`)

	c.push(1, "A")
	c.deliverAll()
	c.say("leader 1 -A|, follower 1 -|A, follower 1 -|; ok A",
		`The client pushed A. n1 and n2 have it, and are a majority. So n1 put A on its stack, and
		acknowledged it: a promise that A will not be lost. n3 missed it.`)

	c.crash(1)
	c.heal()
	c.say("down 1 -|A, follower 1 -|A, follower 1 -|; ok A",
		`n1 crashed, and the network is back. n3, which lacks A, will time out first and ask for n2's
		vote.`)

	c.expire(3)
	c.deliver(electionRounds)
	c.sayBroken("down 1 -|A, follower 2 -|A, leader 2 -|-; ok A",
		`Here is the bug: n2 voted without comparing the logs. n3 leads term 2, and its no-op is entry
		2, where the others have A.`)
	c.saySound("down 1 -|A, follower 1 -|A, pre_candidate 1 -|; ok A",
		`Here is the rule: n2 saw that n3's log is behind its own, and refused. n3 did not even pass
		the pre-vote, the trial round before an election.`)

	c.deliverAll()
	c.expire(2)
	c.deliverAll()
	c.sayBroken("down 1 -|A, follower 2 -|-, leader 2 --|; ok A",
		`A follower makes its log match the leader's, so n2 replaced A with the no-op. The last copy
		of A is on n1's disk.`)
	c.saySound("down 1 -|A, leader 2 -A-|, follower 2 -|A-; ok A",
		`n2 timed out next, and won n3's vote. As leader of term 2, it copied A to n3.`)

	c.restart(1)
	c.heartbeat()
	c.heartbeat()
	c.sayBroken("follower 2 --|, follower 2 --|, leader 2 --|; ok A",
		`n1 restarted, and replaced A too. All nodes agree, and all stacks are empty. A was
		acknowledged, and it is lost.`)
	c.saySound("follower 2 -A-|, leader 2 -A-|, follower 2 -A-|; ok A",
		`n1 restarted and caught up. A is on all three stacks. Any majority of voters includes a node
		that has A, so a node without A can never win.`)
}

func previousEntry(c *cluster) {
	c.beginWithLeader()
	c.cut(1, 2, 3)
	c.say("leader 1 -|, follower 1 -|, follower 1 -|",
		`n1 leads, but has just been cut off. Each log, below the ring, has one no-op: the empty entry
		with which every leader begins its term.`)

	c.push(1, "X")
	c.deliverAll()
	c.push(1, "Y")
	c.deliverAll()
	c.giveUp(1)
	c.say("leader 1 -|XY, follower 1 -|, follower 1 -|",
		`The client pushed X and Y at n1. They reached no other node, so they are not committed, and
		n1 did not acknowledge them. The client stopped waiting.`)

	c.expire(2)
	c.deliver(electionRounds)
	c.crash(3)
	c.deliverAll()
	c.push(2, "A")
	c.say("leader 1 -|XY, leader 2 -|-A, down 2 -|",
		`n3 elected n2 for term 2, and crashed. The client pushed A at n2, and waits. Two logs now
		have the same length, but entry 3 is Y from term 1 in one, and A from term 2 in the other.`)

	c.awaitStepDown(1, 2)
	c.heal()
	c.expire(2)
	c.deliver(electionRounds)
	c.say("follower 3 -|XY, leader 3 -|-A-, down 2 -|",
		`Without a majority, both leaders stepped down. The network came back, and n2 won term 3.
		Next it sends entry 4 to n1, with the condition: your entry 3 must be from term 2.`)

	c.deliverAll()
	c.sayBroken("follower 3 -|XY-, leader 3 --A-|, down 2 -|; ok A",
		`Here is the bug: n1 did not check the term, and confirmed entry 4. To n2 this means that n1
		has its whole log. So n2 acknowledged A, but has the only copy.`)
	c.saySound("follower 3 -|-A-, leader 3 --A-|, down 2 -|; ok A",
		`Here is the rule: n1 refused, so n2 went back to where the logs match, and replaced X and Y.
		It acknowledged A only when n1 really had it.`)

	c.crash(2)
	c.restart(3)
	c.expire(1)
	c.deliverAll()
	c.heartbeat()
	c.sayBroken("leader 4 -XY--|, down 3 -|-A-, follower 4 -XY--|; ok A",
		`n2 failed for good. n3 restarted, elected n1, and copied its log. Both stacks have X and Y,
		but not A. It was acknowledged, and it is lost.`)
	c.saySound("leader 4 --A--|, down 3 -|-A-, follower 4 --A--|; ok A",
		`n2 failed for good. n3 restarted, elected n1, and copied its log. Both stacks have A. X and Y
		are gone, but they were never acknowledged.`)
}

func olderTerm(c *cluster) {
	c.beginWithLeader()
	c.cut(1, 2, 3)
	c.say("leader 1 -|, follower 1 -|, follower 1 -|",
		`n1 leads, but has just been cut off. Each log, below the ring, has one no-op: the empty entry
		with which every leader begins its term. The number in an entry is its term.`)

	c.push(1, "A")
	c.deliverAll()
	c.say("leader 1 -|A, follower 1 -|, follower 1 -|",
		`The client pushed A at n1, where it is entry 2, from term 1. It reached no other node, so the
		client waits.`)

	c.expire(3)
	c.deliver(electionRounds)
	c.crash(3)
	c.say("leader 1 -|A, follower 2 -|, down 2 -|-",
		`n3 won term 2, wrote its no-op, and crashed before it could send it. Its disk has a rival for
		entry 2, from a newer term than A.`)

	c.heal()
	c.heartbeat()
	c.expire(1)
	c.deliver(electionRounds)
	c.say("leader 3 -|A-, follower 3 -|, down 2 -|-",
		`The network came back. n1 learned that its term was over, and won term 3. Next it copies its
		log to n2, one entry at a time.`)

	c.deliver(4) // Four rounds: n1 sends its no-op, n2 rejects it, n1 sends A, and n2 confirms A.
	c.sayBroken("leader 3 -A|-, follower 3 -|A, down 2 -|-; ok A",
		`Here is the bug: n1 counted two copies of A, committed it, and acknowledged it. That looks
		safe, but A is from term 1, and its rival from term 2 is still on n3's disk.`)
	c.saySound("leader 3 -|A-, follower 3 -|A, down 2 -|-",
		`Here is the rule: a majority has A, but A is from an older term, so n1 does not commit it. It
		waits until a majority also has its no-op from term 3. The client waits too.`)

	c.crash(1)
	c.restart(3)
	c.expire(3)
	c.deliverAll() // n3 learns of term 3
	c.expire(3)
	c.deliver(electionRounds)
	const elected = `n1 crashed, and n3 restarted. Voters compare the terms of the last entries: n3's
		was from term 2, and n2's is from term 1. So n3 won term 4, without A.`
	c.sayBroken("down 3 -|A-, follower 4 -|A, leader 4 -|--; ok A", elected)
	c.saySound("down 3 -|A-, follower 4 -|A, leader 4 -|--", elected)

	c.restart(1)
	c.deliverAll()
	c.heartbeat()
	c.sayBroken("follower 4 ---|, follower 4 ---|, leader 4 ---|; ok A",
		`n1 restarted, and n3's log replaced both copies of A. All stacks are empty. A was
		acknowledged, and it is lost.`)
	c.saySound("follower 4 ---|, follower 4 ---|, leader 4 ---|",
		`n1 restarted, and n3's log replaced both copies of A. But A was never acknowledged, so no
		promise is broken: the client knows that it must retry.`)
}

func syncBeforeReply(c *cluster) {
	c.beginWithLeader()
	c.cut(3, 1, 2)
	c.node(2).slowDisk = true
	c.say("leader 1 -|, follower 1 -|, follower 1 -|",
		`n1 leads, n3 is cut off, and n2 has a slow disk. A new entry is only in a node's memory until
		the node has synced it to its disk.`)

	c.push(1, "A")
	c.deliverAll()
	c.sayBroken("leader 1 -A|, follower 1 -|A, follower 1 -|; ok A",
		`The client pushed A. Here is the bug: n2 confirmed it at once, from memory. n1 counted two
		copies, and acknowledged A: a promise that it will not be lost.`)
	c.saySound("leader 1 -|A, follower 1 -|A, follower 1 -|",
		`The client pushed A. Here is the rule: n2 has it only in memory, so it does not reply yet. n1
		cannot commit A, and the client waits.`)

	c.crash(1, 2)
	const crashed = `The power failed at n1 and n2, before n2's sync was done. Look at n2's log: A is
		gone. Only n1's disk has it.`
	c.sayBroken("down 1 -|A, down 1 |-, follower 1 -|; ok A", crashed)
	c.saySound("down 1 -|A, down 1 |-, follower 1 -|", crashed)

	c.heal()
	c.restart(2)
	c.expire(3)
	c.deliver(electionRounds)
	const elected = `The network came back, and n2 restarted. Neither n2 nor n3 knows of A. They
		elected n3, which began term 2 with an empty entry, a no-op, where n1 has A.`
	c.sayBroken("down 1 -|A, follower 2 |-, leader 2 -|-; ok A", elected)
	c.saySound("down 1 -|A, follower 2 |-, leader 2 -|-", elected)

	c.restart(1)
	c.deliverAll()
	c.heartbeat()
	c.sayBroken("follower 2 --|, follower 2 --|, leader 2 --|; ok A",
		`n1 restarted, and the leader's entry replaced the last copy of A. All stacks are empty. A was
		acknowledged, and it is lost.`)
	c.saySound("follower 2 --|, follower 2 --|, leader 2 --|",
		`n1 restarted, and the leader's entry replaced A. But A was never acknowledged, so no promise
		is broken: the client knows that it must retry.`)
}
