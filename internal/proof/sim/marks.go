package sim

import "github.com/drystone-store/drystone/internal/proof/workload"

// mark is a state that many seeds together must reach. If none does, nothing tests what happens
// there.
type mark uint8

var markNames []string

func newMark(name string) mark {
	markNames = append(markNames, name)
	return mark(len(markNames) - 1)
}

func (w *world) reach(m mark) { w.reached[m]++ }

// reachIf is for a state that one condition shows.
func (w *world) reachIf(is bool, m mark) {
	if is {
		w.reach(m)
	}
}

var (
	markElected       = newMark("elected")
	markSnapshot      = newMark("snapshot")       // a node saved one
	markRestored      = newMark("restored")       // a node started from a snapshot
	markShipped       = newMark("shipped")        // a node installed a snapshot of its leader
	markDivergent     = newMark("divergent tail") // it replaced entries that were never committed
	markTorn          = newMark("torn")           // a node cut a torn record off its log
	markDiskOp        = newMark("disk op")        // power was lost in the middle of a disk operation
	markReplay        = newMark("old message")    // one arrived again, long after it was sent
	markRepeatedBatch = newMark("repeated batch") // the log has a batch twice, or one out of order
	markReplayed      = newMark("replayed key")   // the log has a key twice
	markRestoredReply = newMark("restored reply") // a repeated request got the reply from a snapshot
	markExpired       = newMark("expired")        // a request came after its deadline
	markTableFull     = newMark("table full")     // there was no room for another reply
	markUnknown       = newMark("unknown")        // a client was told that the outcome is unknown
	markStale         = newMark("stale read")
	markFormation     = newMark("crash in formation") // a node crashed before its cluster had formed

	markAdmitted      = newMark("admitted")           // a cluster accepted a new directory
	markPromoted      = newMark("promoted")           // a learner became a voter
	markRemoved       = newMark("removed")            // a node learned that it was removed
	markLeaderRemoved = newMark("leader removed")     // a leader removed itself
	markReplacedDead  = newMark("dead replaced")      // another machine got the number of a lost one
	markReplacedWiped = newMark("wiped replaced")     // an emptied directory got its number back
	markRemovedTold   = newMark("removed told")       // a removed node told a client so
	markJointCrash    = newMark("joint crash")        // a node crashed in a joint configuration
	markJointRestart  = newMark("joint restart")      // a node started in one
	markJointSnapshot = newMark("joint snapshot")     // a node took a snapshot in one
	markConfigLost    = newMark("config lost")        // an uncommitted configuration was overwritten
	markTooEarly      = newMark("too early")          // a leader refused it before its first commit
	markPending       = newMark("change pending")     // or while another was under way
	markUnreachable   = newMark("unreachable joiner") // a leader could not reach a new member
	markUnsafe        = newMark("unsafe change")      // a change would have left too few voters
	markWipedRefused  = newMark("wiped refused")      // a node refused an emptied directory
	markOldRefused    = newMark("set-back refused")   // and an older copy of one
	markGoneRefused   = newMark("removed refused")    // and a removed one
	markStuckLeader   = newMark("stuck leader")       // its disk hung, and another was elected
	markSlowLeader    = newMark("slow leader")        // its disk was slow, and it remained
	markStuckVote     = newMark("vote in stuck disk") // a vote waited for a disk that hung
	markOutgrown      = newMark("core outgrown")      // a change left no majority of healthy nodes
	markMoved         = newMark("member moved")       // the log has a member's new address
	markHandedOver    = newMark("handed over")        // it stopped after another was elected

	markHungLeader  = newMark("hung leader")   // its applier hung, and another was elected
	markHungPassed  = newMark("hung follower") // its applier hung, and the others served without it
	markEquallySlow = newMark("equally slow")  // all appliers lagged, and the leader remained

	markPipelined = newMark("entries in flight") // a leader proposed before its last entry committed

	markSlowCatchUp = newMark("slow catch-up") // a follower caught up while the leader took snapshots

	markVague  = newMark("vague hint")      // a refusal hinted at less than its sender knew
	markEcho   = newMark("former boot")     // an answer came to an earlier boot of its node
	markHeld   = newMark("held for paused") // messages to a paused node arrived after the pause
	markLonely = newMark("lonely write")    // a leader got one while it was cut off

	markSyncStopped    = newMark("sync failed")           // a node stopped because of it
	markShortWrite     = newMark("write cut short")       // and because of this
	markUnread         = newMark("start unread")          // a read failed, and a node did not start
	markUnreadSnapshot = newMark("snapshot unread")       // a leader could not read one for a peer
	markFull           = newMark("disk full")             // the log waited for room
	markFullGroup      = newMark("group cut by full")     // with a part of a group on the disk
	markFullVote       = newMark("vote in full disk")     // and a vote waited with it
	markFullSnapshot   = newMark("snapshot in full")      // there was no room for a snapshot
	markFullStart      = newMark("start in full")         // nor for a start
	markShipBroke      = newMark("shipment broke")        // a shipment ended in the middle
	markNoSpace        = newMark("write refused in full") // a node refused a request
	markQuota          = newMark("quota reached")         // the log refused a write that adds data
	markGivenUp        = newMark("write given up")        // it gave up one that it had sent
	markRotRefused     = newMark("damage refused")        // a node did not start
	markRotRepaired    = newMark("damage repaired")       // somebody repaired it, and it did
	markRotHarmless    = newMark("damage harmless")       // nothing was lost
	markRotSnapshot    = newMark("older snapshot")        // it replaced a damaged one
	markRotNewest      = newMark("newest lost")           // a node did not notice the loss
	markRotNoticed     = newMark("loss noticed")          // its leader did, and it stopped

	markQuarantined    = newMark("quarantined")     // a damaged node asked to be replaced
	markSelfRepaired   = newMark("self-repaired")   // and became a voter again
	markRepairCrash    = newMark("crash in repair") // power was lost while it moved its files
	markRepairRepeated = newMark("repair repeated") // its request arrived again, much later

	markSessionExpired  = newMark("session expired")
	markSessionRepeat   = newMark("session repeat")   // the log has a number of a session twice
	markRestoredSession = newMark("restored session") // it had the reply to a number
	markReplyForgotten  = newMark("reply forgotten")  // a number came after its reply was acknowledged
	markWindowFull      = newMark("window full")      // a number was too far ahead
	markManySessions    = newMark("too many sessions")
	markFenceFirst      = newMark("fence first")     // it was applied before the request
	markFenceLate       = newMark("fence too late")  // it was applied after the request
	markSettled         = newMark("unknown settled") // a client asked and learned it
	markRestoredFate    = newMark("fate restored")   // it came from a snapshot
	markKept            = newMark("kept result")     // or its node still had it
	markFreed           = newMark("key used anew")   // after it was freed
	markKeyReused       = newMark("key reused")      // with another command
	markNumberReused    = newMark("number reused")   // with another command
	markClockJump       = newMark("clock jump")
	markClockRate       = newMark("clock rate")          // a clock changed its speed
	markOtherSettings   = newMark("other settings lead") // a leader's flags differed from them
	markForeign         = newMark("foreign request")     // it belongs to another scope
	markMovedToToken    = newMark("moved to a token")    // between two attempts of one write
	markFatePending     = newMark("fate pending")        // it waited at the node that was asked
	markTryServed       = newMark("try served")          // a waiting pop got an item
	markTryInVain       = newMark("try in vain")         // another pop was faster
	markWaitedInVain    = newMark("waited in vain")      // no item came in time
	markWaitRepeated    = newMark("wait repeated")       // it got the first reply to its request
	markSlotPassed      = newMark("slot passed")         // a request came after a newer one
	markElsewhere       = newMark("read elsewhere")      // by the leader, for a full disk
	markRaised          = newMark("version raised")      // although old programs took part

	markPopOvertakes  = newMark("pop passes reserve") // both were blocked on a paused stack
	markGroupsBlocked = newMark("two groups blocked") // on one stream, at one node

	markRetryReplayed = newMark("retry by ID replayed") // a write without a key had been executed
	markRetryExecuted = newMark("retry by ID executed") // it had been refused, or had not arrived
	markOriginalLate  = newMark("original after retry") // it arrived, and got its retry's reply
)

// storeMarks are reached by the store's workload.
var storeMarks = func() map[workload.Mark]mark {
	all := map[workload.Mark]mark{}
	for _, m := range workload.Marks {
		all[m] = newMark(string(m))
	}
	return all
}()
