package browser

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// dataTab is a tab on the view Data, with a second client of its node.
type dataTab struct {
	*tab
	port *respclient.Conn
}

// redis sends the second client's command, and returns the reply.
func (p dataTab) redis(command ...string) string {
	p.Helper()
	if len(command) == 1 {
		command = strings.Fields(command[0])
	}
	reply := must(p.port.Do(command...))(p)
	if reply.ErrorCode() != "" {
		p.Fatal(command, reply)
	}
	return reply.Text
}

// expect fails the test unless a command has this reply.
func (p dataTab) expect(command, want string) {
	p.Helper()
	if got := p.redis(command); got != want {
		p.Fatalf("%s returns %q, want %q", command, got, want)
	}
}

// expectTTL fails the test unless a key has a TTL of nearly so many seconds.
func (p dataTab) expectTTL(key string, seconds int) {
	p.Helper()
	got := must(strconv.Atoi(p.redis("TTL", key)))(p)
	if got > seconds || got < seconds-int(maxWait.Seconds()) {
		p.Fatalf("%s has a TTL of %d s, want %d s", key, got, seconds)
	}
}

// openCard opens a name of the list, and waits until it can be deleted.
func (p dataTab) openCard(name string) {
	p.Helper()
	p.press(".tools", "Refresh")
	p.press(".list", name)
	p.wait("card of "+name, fmt.Sprintf(`document.querySelector(".detail h2")?.innerText === %q &&
		document.querySelector(".detail .danger:enabled")`, name))
}

// chooseDatabase lists all types of a database, and selects it for the second client.
func (p dataTab) chooseDatabase(db int) {
	p.Helper()
	p.redis("SELECT", strconv.Itoa(db))
	p.show(fmt.Sprintf(`Object.assign(document.querySelector("[name=database]"), { value: %d })
		.dispatchEvent(new Event("change"));`, db))
}

// questionHas waits for words in the open confirmation.
func (p dataTab) questionHas(words string) {
	p.Helper()
	p.wait(fmt.Sprintf("question with %q", words), fmt.Sprintf(
		`document.querySelector("#question[open]")?.innerText.includes(%q)`, words))
}

// answer presses a button of the open confirmation, and waits until that one is gone.
func (p dataTab) answer(button string) {
	p.Helper()
	p.wait("question", `Boolean(window.answered = document.querySelector("#question[open]"))`)
	p.press("#question", button)
	p.wait("end of the question", `!answered.isConnected`)
}

// holdNextWrite delays the page's next write until the function that it returns is called. That
// function first waits for the write, and sends a command of the second client.
func (p dataTab) holdNextWrite() func(command string) {
	p.Helper()
	p.run(`{
		const { source } = drystone, { call } = source;
		window.release = null;
		source.call = async (method, ...rest) => {
			if (method !== "GET") await new Promise((done) => (source.call = call, release = done));
			return call(method, ...rest);
		};
	}`)
	return func(command string) {
		p.Helper()
		p.wait("write", "Boolean(release)")
		p.redis(command)
		p.run("release()")
	}
}

// loseNextReply lets the page's next write take effect, and then fails it as a broken link does.
func (p *tab) loseNextReply() {
	p.Helper()
	p.run(`{
		const { fetch } = window;
		window.fetch = async (url, options) => {
			const response = await fetch(url, options);
			if (!options.headers?.["Idempotency-Key"]) return response;
			window.fetch = fetch;
			throw new TypeError("the link is broken");
		};
	}`)
}

// The buttons of the view Data apply to what the page has shown, whatever another client does.
func TestData(t *testing.T) {
	t.Parallel()
	n := proc.Start(t, proc.Options{Nodes: 1, RESP: true}).WaitLeader()
	port := must(respclient.Dial(n.RESP, 10*maxWait))(t)
	defer port.Close()
	first := open(t, n.URL()+"/#data", 1280, 800)
	for _, c := range []struct {
		name string
		test func(dataTab)
	}{
		{"OverwriteSendsShownTTL", testOverwriteSendsShownTTL},
		{"OverwriteAfterExpiry", testOverwriteAfterExpiry},
		{"OverwriteAsksAgain", testOverwriteAsksAgain},
		{"NewKeyKeepsExistingOne", testNewKeyKeepsExistingOne},
		{"LostReplyIsOwnSave", testLostReplyIsOwnSave},
		{"DeleteKeyAsksAgain", testDeleteKeyAsksAgain},
		{"DeleteObjectAsksAgain", testDeleteObjectAsksAgain},
		{"DeleteObjectSendsCondition", testDeleteObjectSendsCondition},
		{"DeleteBusyKey", testDeleteBusyKey},
		{"DeleteBusyObject", testDeleteBusyObject},
		{"DraftIsKept", testDraftIsKept},
		{"SpacesInNames", testSpacesInNames},
		{"ExportUsesTypedPrefix", testExportUsesTypedPrefix},
	} {
		t.Run(c.name, func(t *testing.T) {
			first.TB = t
			p := dataTab{first, port}
			p.redis("FLUSHALL")
			p.redis("SELECT 0")
			p.show(`drystone.dismissQuestion(), drystone.memory = {}, drystone.told = "";`)
			p.says("There are no keys")
			c.test(p)
		})
		first.TB = t
	}
}

func testOverwriteSendsShownTTL(p dataTab) {
	p.redis("SET session v EX 500")
	p.openCard("session")
	p.enter("[name=value]", "mine")
	p.redis("EXPIRE session 3600")
	p.press(".editor", "Save")
	p.says("Its value now, with a TTL of 3")
	ttl := value[string](p.tab, `document.querySelector("[name=ttl]").value`)
	p.press(".conflict", "Save mine anyway")
	p.questionHas("Yours will be saved with a TTL of " + ttl)
	p.answer("Overwrite")
	p.says("The key is saved, with a TTL of " + ttl)
	p.expect("GET session", "mine")
	p.expectTTL("session", 3600)

	// A TTL that the user has typed is kept.
	p.enter("[name=ttl]", "2h")
	p.redis("PERSIST session")
	p.press(".editor", "Save")
	p.press(".conflict", "Save mine anyway")
	p.answer("Overwrite")
	p.says("The key is saved, with a TTL of 2h")
	p.expectTTL("session", 7200)
}

func testOverwriteAfterExpiry(p dataTab) {
	p.redis("SET session v EX 500")
	p.openCard("session")
	p.enter("[name=value]", "mine")
	p.redis("DEL session")
	p.run(`{
		const now = performance.now.bind(performance);
		performance.now = () => now() + 500_000; // the page's clock passes the expiry
	}`)
	p.press(".editor", "Save")
	p.says("this key was deleted or has expired meanwhile")
	p.press(".conflict", "Save mine anyway")
	p.answer("Overwrite")
	p.says("The key is saved")
	p.expectTTL("session", 500)
	p.do(chromedp.Reload())
	p.says("session")
}

func testOverwriteAsksAgain(p dataTab) {
	p.redis("SET k first")
	p.openCard("k")
	p.enter("[name=value]", "mine")
	p.redis("SET k second")
	p.press(".editor", "Save")
	p.press(".conflict", "Save mine anyway")
	p.questionHas("second")
	p.redis("SET k third")
	p.answer("Overwrite")
	p.questionHas("Another client has changed the value.")
	p.questionHas("third")
	p.picture("overwrite.png", "")
	p.everyLook("a question that is asked again")
	race := p.holdNextWrite()
	p.answer("Overwrite")
	race("SET k fourth")
	p.questionHas("fourth")
	p.expect("GET k", "fourth")
	p.answer("Overwrite")
	p.says("The key is saved.")
	p.expect("GET k", "mine")
}

func testNewKeyKeepsExistingOne(p dataTab) {
	p.press(".tools", "New key")
	p.enter("[name=name]", "k")
	p.enter("[name=value]", "mine")
	p.redis("SET k theirs EX 500")
	p.press(".editor", "Save")
	p.says("a key with this name exists")
	p.expect("GET k", "theirs")
	p.press(".conflict", "Save mine anyway")
	p.questionHas("Yours will be saved without a TTL.")
	p.answer("Overwrite")
	p.says("The key is saved.")
	p.expect("TTL k", "-1")
}

func testLostReplyIsOwnSave(p dataTab) {
	p.redis("SET k old")
	p.openCard("k")
	saveWithoutReply := func(text string) {
		p.enter("[name=value]", text)
		p.loseNextReply()
		p.press(".editor", "Save")
		p.says("may or may not have taken effect")
		p.expect("GET k", text)
	}
	saveWithoutReply("first")
	p.enter("[name=value]", "second")
	p.press(".editor", "Save")
	p.says("The key is saved.")
	p.expect("GET k", "second")

	// A change that follows the lost save is still a conflict.
	saveWithoutReply("third")
	p.redis("EXPIRE k 500")
	p.press(".editor", "Save")
	p.says("another client has changed this key meanwhile")
	p.expectTTL("k", 500)
}

func testDeleteKeyAsksAgain(p dataTab) {
	p.redis("SET k first")
	p.openCard("k")
	p.redis("SET k second")
	p.press(".editor", "Delete")
	p.answer("Delete the key")
	p.questionHas("Another client has changed the value.")
	p.questionHas("second")
	p.answer("Go back")
	p.wait("current value, and no offer to save the old one", `!document.querySelector(".conflict") &&
		document.querySelector("[name=value]").value === "second"`)

	p.press(".editor", "Delete")
	race := p.holdNextWrite()
	p.answer("Delete the key")
	race("SET k third")
	p.questionHas("third")
	p.expect("GET k", "third")
	p.answer("Delete the key")
	p.says("There are no keys")
}

func testDeleteObjectAsksAgain(p dataTab) {
	for _, c := range []struct {
		db                          int
		title, create, change, want string
	}{
		{0, "string", "SET o old", "SET o new", "Another client has changed the value."},
		{0, "list", "RPUSH o a", "RPUSH o b", "It had 1 item, and now has 2 items."},
		{0, "hash", "HSET o f old", "HSET o f new", "Another client has changed its fields."},
		{3, "string", "SET o old", "SET o new", "Another client has changed its value."},
		{3, "list", "RPUSH o a", "LSET o 0 b", "Another client has changed its items."},
		{3, "set", "SADD o a", "SADD o b", "It had 1 member, and now has 2 members."},
		{3, "sorted set", "ZADD o 1 a", "ZADD o 2 a", "Another client has changed its members."},
		{3, "stream", "XADD o * f a", "XADD o * f b", "It had 1 entry, and now has 2 entries."},
	} {
		p.chooseDatabase(c.db)
		p.redis(c.create)
		p.openCard("o")
		p.press(".detail", "Delete")
		p.questionHas("will be gone for good")
		p.redis(c.change)
		p.answer("Delete the " + c.title)
		p.questionHas(c.want)
		p.expect("EXISTS o", "1")
		p.answer("Delete the " + c.title)
		p.wait("end of the card", `!document.querySelector(".detail")`)
		p.expect("EXISTS o", "0")
	}

	p.redis("SET o old")
	p.openCard("o")
	p.press(".detail", "Delete")
	p.questionHas("will be gone for good")
	p.redis("DEL o")
	p.redis("HSET o f v")
	p.answer("Delete the string")
	p.says("Nothing was changed. Another client has replaced it with a hash.")
	p.expect("HGET o f", "v")
}

// In database 0, a change between the page's last read and its write is noticed too.
func testDeleteObjectSendsCondition(p dataTab) {
	p.chooseDatabase(0)
	for _, c := range []struct{ title, command string }{{"string", "APPEND"}, {"list", "RPUSH"}} {
		p.redis(c.command + " o\xff a")
		p.openCard(`o\xff`)
		p.press(".detail", "Delete")
		race := p.holdNextWrite()
		p.answer("Delete the " + c.title)
		race(c.command + " o\xff b")
		p.questionHas("Nothing was done yet.")
		p.picture("delete-"+c.title+".png", "")
		p.expect("DBSIZE", "1")
		p.answer("Delete the " + c.title)
		p.wait("end of the card", `!document.querySelector(".detail")`)
		p.expect("DBSIZE", "0")
	}
}

func testDraftIsKept(p dataTab) {
	p.redis("MSET a 1 b 2")
	p.openCard("a")
	const blocksUnload = `!dispatchEvent(new Event("beforeunload", { cancelable: true }))`
	if value[bool](p.tab, blocksUnload) {
		p.Error("the browser would ask before a reload, although nothing was typed")
	}
	p.enter("[name=value]", "draft")
	if !value[bool](p.tab, blocksUnload) {
		p.Error("a reload would drop the draft")
	}
	decline := func() {
		p.answer("Go back")
		p.wait("draft in database 0", `document.querySelector("[name=value]")?.value === "draft" &&
			document.querySelector("[name=database]").value === "0"`)
	}
	for _, button := range [][2]string{
		{".detail", "✕"}, {".list", "b"}, {".tools", "New key"}, {".choice", "All types"},
	} {
		p.press(button[0], button[1])
		decline()
	}
	p.chooseDatabase(3)
	decline()
	p.press(".list", "b")
	p.answer("Discard the changes")
	p.wait("other key", `document.querySelector("[name=value]")?.value === "2"`)

	p.enter("[name=value]", "saved")
	p.press(".editor", "Save")
	p.says("The key is saved.")
	p.press(".detail", "✕")
	p.wait("end of the card", `!document.querySelector(".detail")`)
}

func testSpacesInNames(p dataTab) {
	for _, name := range []string{"sp", " sp", "  sp", "sp ", "s p", "s  p"} {
		p.redis("SET", name, "v")
	}
	p.press(".tools", "Refresh")
	p.wait("six different names",
		`new Set([...document.querySelectorAll(".open")].map((e) => e.innerText.trim())).size === 6`)
	p.openCard(`sp\u0020`)
	p.picture("spaces.png", "")
}

func testExportUsesTypedPrefix(p dataTab) {
	p.redis("MSET shop/a 1 shop/b 2 mail/a 3")
	p.captureDownload()
	p.run(`{
		const field = document.querySelector(".search input");
		field.value = "shop/";
		field.dispatchEvent(new Event("input"));
		[...document.querySelectorAll(".tools button")].find((b) => b.innerText === "Export").click();
	}`)
	if saved := p.downloaded(); strings.Count(saved, `"name"`) != 2 {
		p.Errorf("want the two keys with the prefix in %s", saved)
	}
}

// captureDownload makes the page keep the next file for downloaded, and not save it.
func (p *tab) captureDownload() {
	p.Helper()
	p.run(`URL.createObjectURL = (blob) => (blob.text().then((text) => (window.saved = text)), "");
		HTMLAnchorElement.prototype.click = () => {};
		window.saved = "";`)
}

// downloaded waits for the file that follows captureDownload, and returns its content.
func (p *tab) downloaded() string {
	p.Helper()
	p.wait("a file", "Boolean(window.saved)")
	return value[string](p, "window.saved")
}
