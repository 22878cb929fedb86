package redisclients

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// broker is three servers, numbered from 0, that clients find through sentinels. restart, transfer
// and each heal return when all servers replicate again.
type broker interface {
	sentinels() []string
	server(server int) target
	leader() int
	// leaderWithClients returns the leader, after making sure that it is where the clients are.
	leaderWithClients() int

	restart(server int) // by SIGTERM
	transfer()
	stall(servers ...int) (heal func()) // by SIGSTOP
	kill(server int) (heal func())
	cut(server int) (heal func()) // from all but its clients
}

// brokerSystem is a kind of broker, the events that it goes through, and its clients.
type brokerSystem struct {
	name      string
	start     func(*testing.T) broker
	events    []brokerEvent
	libraries []jobLibrary
}

func startWaitingBroker(t *testing.T) broker { return startDrystoneBroker(t) }

func startNoWaitBroker(t *testing.T) broker { return startDrystoneBroker(t, "--resp-wait", "0") }

var (
	// The stalls come last, because Redis's Sentinels do nothing for 30 s after one.
	allEvents = []brokerEvent{
		rollingRestart, leaderKill, leaderCut, transfers, shortStalls, longStalls,
	}
	// With --resp-wait 0, the commands in a stall get errors in place of their replies.
	noWaitEvents = []brokerEvent{
		rollingRestart, leaderKill, leaderCut, transfers,
		shortStalls.droppingReplies(), longStalls.droppingReplies(),
	}

	fullSystems = []brokerSystem{
		{"drystone", startWaitingBroker, allEvents, drystoneLibraries},
		{"redis", startRedisBroker, allEvents, listLibraries},
		{"drystone-no-wait", startNoWaitBroker, noWaitEvents, drystoneLibraries},
		{"groups", startGroupsBroker, append(allEvents, remainingJobs), groupLibraries},
	}
	smallSystems = []brokerSystem{
		{"drystone", startWaitingBroker,
			[]brokerEvent{oneStall, rollingRestart, leaderKill}, jobLibraries},
	}
)

// queryServer runs a command in a database, on a new connection.
func queryServer(to target, database int, command ...any) *redis.Cmd {
	client := redis.NewClient(&redis.Options{Addr: to.address, Password: to.token, TLSConfig: to.tls,
		DB: database, ReadTimeout: 10 * time.Second, Protocol: 2, DisableIdentity: true})
	defer client.Close()
	return client.Do(context.Background(), command...)
}

// queryText returns the reply to a command, or "" after an error.
func queryText(to target, command ...any) string {
	text, _ := queryServer(to, 0, command...).Text()
	return text
}
