package redisclients

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
)

// broker is three servers, numbered from 0, that clients find through sentinels.
type broker interface {
	sentinels() []string
	address(server int) string
	leader() int
	// leaderWithClients returns the leader, after making sure that it is where the clients are.
	leaderWithClients() int
	// kill sends SIGKILL, and cut separates a server from all but its clients. heal returns when
	// all servers replicate again.
	kill(server int) (heal func())
	cut(server int) (heal func())
	// poppedJobs returns the jobs of Celery whose pop is in the log that survived the faults. The
	// broker cannot be used afterwards.
	poppedJobs() map[int]bool
}

var brokerSystems = []struct {
	name  string
	start func(*testing.T) broker
}{
	{"drystone", func(t *testing.T) broker { return startDrystoneBroker(t) }},
	{"redis", func(t *testing.T) broker { return startRedisBroker(t, 0) }},
	{"redis-min-replicas", func(t *testing.T) broker { return startRedisBroker(t, 1) }},
}

// queryServer returns the reply to the last command, or the zero value if there is none.
func queryServer(address string, commands ...string) (reply respclient.Reply) {
	conn, err := respclient.Dial(address, 10*time.Second)
	if err != nil {
		return reply
	}
	defer conn.Close()
	for _, command := range commands {
		if reply, err = conn.Do(strings.Fields(command)...); err != nil {
			return respclient.Reply{}
		}
	}
	return reply
}

// libraryConnections returns the number of a jobLibrary's connections to a server.
func libraryConnections(address string) int {
	return strings.Count(queryServer(address, "CLIENT LIST").Text, " db=1 ")
}

var celeryTaskID = regexp.MustCompile(`"id": ?"job-(\d+)"`)

// markCeleryJob adds the job in a message of Celery, if there is one, to a set.
func markCeleryJob(jobs map[int]bool, message string) {
	if match := celeryTaskID.FindStringSubmatch(message); match != nil {
		jobs[must(strconv.Atoi(match[1]))] = true
	}
}
