package storeresp_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// forms has the arguments of the commands whose row in the table does not give a valid call. NAME
// stands for the name of an object or a channel.
var forms = map[string]string{
	"lmove": "NAME NAME LEFT LEFT", "blmove": "NAME NAME LEFT LEFT .001", "linsert": "NAME AFTER 1 1",
	"lmpop": "2 NAME NAME LEFT", "blmpop": ".001 2 NAME NAME LEFT", "decide": "NAME; NAME 1",
	"set": "NAME 1; NAME 1 GET", "getex": "NAME; NAME EX 9", "del": "NAME; NAME NAME",
	"blpop": "NAME .001; NAME NAME .001", "bitfield": "NAME GET u8 0; NAME SET u8 0 1",
	"zmpop": "2 NAME NAME MIN", "bzmpop": ".001 2 NAME NAME MIN", "zdiffstore": "NAME 2 NAME NAME",
	"zunion": "2 NAME NAME", "zinter": "2 NAME NAME", "zdiff": "2 NAME NAME",
	"zintercard": "2 NAME NAME", "sintercard": "2 NAME NAME", "bitop": "OR NAME NAME NAME",
	"copy":        "NAME shop/to; shop/from NAME DB 1",
	"zunionstore": "NAME 2 NAME NAME", "zinterstore": "NAME 2 NAME NAME", "zlexcount": "NAME - +",
	"zrangebylex": "NAME - +", "zrevrangebylex": "NAME + -", "zremrangebylex": "NAME - +",
	"xadd": "NAME * f v", "xtrim": "NAME MAXLEN 0",
	"xread":         "STREAMS NAME NAME 0 0; BLOCK 1 STREAMS NAME NAME $ $; BLOCK 1 STREAMS NAME 0",
	"xreadgroup":    "GROUP 1 c STREAMS NAME NAME > 0; GROUP 1 c BLOCK 1 STREAMS NAME >",
	"xgroup|create": "NAME 2 0",
	"publish":       "NAME 1", "subscribe": "NAME NAME", "psubscribe": "NAME NAME",
	"pubsub|numsub": "NAME NAME", "keys": "*; secret*", "scan": "0 COUNT 999; 0 MATCH secret*",
	"eval": "return 2 NAME NAME", "eval_ro": "return 2 NAME NAME",
	"evalsha": returnDigest + " 1 NAME", "evalsha_ro": returnDigest + " 1 NAME",
}

var needGroup = strings.Fields("xgroup xinfo xreadgroup xpending xclaim xautoclaim")

var returnDigest = redis.DigestOf([]byte("return"))

// nameless has the commands, or their parents, that take no name.
var nameless = strings.Fields(`keys scan dbsize flushdb flushall time multi exec discard unwatch
	once hello auth reset quit ping echo select readonly readwrite cluster info client config function
	command unsubscribe punsubscribe pubsub sentinel role wait script slowlog randomkey`)

// call is a command with the word NAME for each name.
type call struct {
	words  []string
	writes bool
}

// callsOf returns a call or more for each row in a reply to COMMAND.
func callsOf(rows []respclient.Reply) (all []call) {
	for _, row := range rows {
		if subcommands := row.Elements[9].Elements; len(subcommands) > 0 {
			all = append(all, callsOf(subcommands)...)
			continue
		}
		name, flags := row.Elements[0].Text, row.Elements[2].Texts()
		form, found := forms[name]
		if !found {
			form = formOf(row.Texts(), slices.Contains(flags, "blocking"))
		}
		for arguments := range strings.SplitSeq(form, "; ") {
			words := append(strings.Split(name, "|"), strings.Fields(arguments)...)
			all = append(all, call{words, slices.Contains(flags, "write")})
		}
	}
	return all
}

// formOf derives arguments from a command's arity and the positions of its keys.
func formOf(row []string, blocks bool) string {
	number := func(i int) int { n, _ := strconv.Atoi(row[i]); return n }
	count, first, last, step := max(number(1), -number(1)), number(3), number(4), number(5)
	if last < 0 { // it takes any number of names, and gets one more than it needs
		count += step
		last += count
	}
	words := slices.Repeat([]string{"1"}, count)
	for i := first; i > 0 && i <= last; i += step {
		words[i] = "NAME"
	}
	if blocks {
		words[count-1] = ".001"
	}
	return strings.Join(words[1+strings.Count(row[0], "|"):], " ")
}

// with returns the call with names inside the prefix, except at one position.
func (c call) with(position int, outside string) string {
	words := slices.Clone(c.words)
	for i, word := range words {
		if i == position {
			words[i] = outside
		} else if word == "NAME" {
			words[i] = "shop/" + words[0]
		}
	}
	return strings.Join(words, " ")
}

// logInTo connects with a token, and selects a database.
func (n secureNode) logInTo(token string, database int) client {
	conn, err := tls.Dial("tcp", n.resp[0], n.config)
	n.must(err)
	n.t.Cleanup(func() { conn.Close() })
	n.must(conn.SetDeadline(time.Now().Add(5 * timeout)))
	c := client{respclient.New(conn), n.cluster}
	c.run(fmt.Sprintf("AUTH %s; SELECT %d", token, database), "+OK; +OK")
	return c
}

// TestPrefixMatrix sends every command of the table with the token of the prefix shop/, in every
// database: with names inside the prefix, and with each name in turn outside it.
func TestPrefixMatrix(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	n, cells := startSecureNode(t), 0
	root, listener := n.logInTo("root", 0), n.logInTo("root", 0)
	listener.run("CLIENT SETNAME secret; SUBSCRIBE secret; PSUBSCRIBE secret?", "+OK; …; …")
	calls := callsOf(root.do("COMMAND").Elements)
	for database := range slow.Rounds(2, int(operation.Databases)) {
		root.run(fmt.Sprint("SELECT ", database), "+OK",
			"SET secret 1; LPUSH secretl 1; HSET secreth 1 1; SADD secrets 1", "+OK; :1; :1; :1",
			"ZADD secretz 1 1; XADD secretx 1 1 1", `:1; "1-0"`,
			"WATCH secret secretl secreth secrets secretz secretx", "+OK")
		shop := n.logInTo("shop", database)
		shop.run("DBSIZE; PUBSUB NUMPAT; FLUSHDB; FLUSHALL", ":0; :0; -NOPERM…; -NOPERM…")
		for _, c := range calls {
			cells += shop.refusesOutside(c) + 1
			shop.acceptsInside(c, database)
		}
	}
	root.run("MULTI; PUBLISH secret last; EXEC", "+OK; +QUEUED; [:1]") // no watched name has changed
	listener.expect("the first message", `["message" "secret" "last"]`)
	t.Logf("%d forms of commands, %d calls", len(calls), cells)
}

// refusesOutside tries each name outside the prefix: alone, in MULTI and with ONCE. It returns the
// number of attempts.
func (r client) refusesOutside(c call) (attempts int) {
	for i, word := range c.words {
		if word != "NAME" {
			continue
		}
		command := c.with(i, "secret")
		scripts := []string{command, "-NOPERM…"}
		if c.words[0] != "watch" { // in MULTI it is an error of its own
			scripts = append(scripts, "MULTI; "+command+"; EXEC", "+OK; -…; -EXECABORT…")
		}
		if c.writes {
			scripts = append(scripts, "ONCE key "+command, "-NOPERM…")
		}
		r.run(scripts...)
		attempts += len(scripts) / 2
	}
	return attempts
}

// acceptsInside checks that a call is valid, and that its reply shows nothing outside the prefix.
func (r client) acceptsInside(c call, database int) {
	t, command, named := r.cluster.t, c.with(-1, ""), slices.Contains(c.words, "NAME")
	if !named && !slices.Contains(nameless, c.words[0]) && !slices.Contains(c.words, "help") {
		t.Fatalf("%s has no key in the table: add it to forms, or to nameless", command)
	} else if command == "quit" {
		return
	}
	if slices.Contains(needGroup, c.words[0]) {
		command = fmt.Sprintf("DEL shop/%s; XGROUP CREATE shop/%[1]s 1 0 MKSTREAM; ", c.words[0]) +
			command
	}
	r.send(fmt.Sprintf("%s; RESET; AUTH shop; SELECT %d; ECHO end", command, database))
	for text := ""; text != `"end"`; {
		reply, err := r.Receive()
		r.cluster.must(err)
		text = reply.String()
		if strings.Contains(text, "secret") || strings.Contains(text, ":keys=") ||
			named && reply.Kind == '-' && text != "-ERR no such key" {
			t.Errorf("%s in database %d: %.300s", command, database, text)
		}
	}
}

// A pattern that reaches beyond the prefix receives only the channels inside it.
func TestPrefixNarrowsPatterns(t *testing.T) {
	t.Parallel()
	n := startSecureNode(t)
	shop := n.logInTo("shop", 5)
	shop.run("PSUBSCRIBE *", `["psubscribe" "*" :1]`)
	n.logInTo("root", 6).run("PUBLISH secret 1; PUBLISH shop 2; PUBLISH shop/a 3", ":0; :0; :1")
	shop.expect("the first message", `["pmessage" "*" "shop/a" "3"]`)
}

func TestPrefixNarrowsObjects(t *testing.T) {
	t.Parallel()
	n := startSecureNode(t)
	n.logInTo("root", 1).run("SADD secret a; SELECT 2; SADD secret a; SADD shop/a a; SADD zoo a",
		":1; +OK; :1; :1; :1")
	r, err := http.NewRequest("GET", "https://"+n.nodes[0].Address()+"/v1/objects?db=2", nil)
	n.must(err)
	r.Header.Set("Authorization", "Bearer shop")
	reply, err := (&http.Transport{TLSClientConfig: n.config, DisableKeepAlives: true}).RoundTrip(r)
	n.must(err)
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	n.must(err)
	n.match("the list", string(body),
		`{"objects":[{"name":"shop/a","size":1,"type":"set"}],"databases":[2],"next":""}…`)
}

// The role backup gets the same refusals as the role metrics, and so no command on data.
func TestBackupRoleMatrix(t *testing.T) {
	t.Parallel()
	n, _ := startWithTokens(t, 1)
	r := n.connect(0)
	r.run("AUTH root!", "+OK")
	for _, c := range callsOf(r.do("COMMAND").Elements) {
		command := c.with(-1, "")
		if command == "quit" {
			continue
		}
		codeFor := func(token string) string {
			r.run("RESET; AUTH "+token, "+RESET; +OK")
			return r.do(strings.Fields(command)...).ErrorCode()
		}
		got, want := codeFor("backup!"), codeFor("metrics!")
		if got != want || got != "NOPERM" && (c.writes || slices.Contains(c.words, "NAME")) {
			t.Errorf("%s: backup gets %q, and metrics %q", command, got, want)
		}
	}
}
