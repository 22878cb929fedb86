package generals

import (
	"fmt"

	"github.com/drystone-store/drystone/raft"
)

// formatOpening returns the paragraph that sets the scene.
func formatOpening(loss float64) string {
	risk := fmt.Sprintf("and %.4g%% of the messengers are caught", 100*loss)
	if loss == 0 {
		risk = "and today all of them arrive"
	}
	return `Three generals surround a city. They can take it if at least two attack at the same hour.
They can only send messengers, ` + risk + `.
So they elect a leader, who writes their proposals into a log and sends copies to the others.
A proposal is committed once two generals have stored it, and the first one in the log wins.

Each general is a node of a real Raft cluster. Add --trace to see the run in Raft's terms.

`
}

// formatDecision returns a node's Raft event as a sentence of the story about the generals. It
// returns "" for an event that only --trace shows.
func formatDecision(e *raft.Event) string {
	switch e.Reason {
	case raft.StandForElection:
		return fmt.Sprintf("General %d asks to be elected leader", e.Node)
	case raft.Voted:
		return fmt.Sprintf("General %d votes for General %d", e.Node, e.Peer)
	case raft.MajorityVoted:
		return fmt.Sprintf("General %d has a majority of the votes, and becomes the leader", e.Node)
	case raft.NobodyWon:
		return fmt.Sprintf("General %d has received too few votes, and tries again", e.Node)
	case raft.QuorumSilent:
		return fmt.Sprintf("General %d hears from neither of the others, and stops leading", e.Node)
	}
	return ""
}

// formatLoss returns a sentence of the story that describes the loss of message m. It returns ""
// for a message that only --trace shows, such as a pre-vote or a refused vote.
func formatLoss(m *raft.Message) string {
	var load string
	switch body := m.Body.(type) {
	case raft.RequestVote:
		if !body.PreVote {
			load = "a request for a vote"
		}
	case raft.VoteReply:
		if !body.PreVote && body.Granted {
			load = "a vote"
		}
	case raft.AppendEntries:
		load = "entries for the log"
	}
	if load == "" {
		return ""
	}
	return fmt.Sprintf("A messenger from General %d to General %d is caught with %s", m.From, m.To,
		load)
}
