package browser

// deleteWhileWritten deletes the name o, which a command changes during every confirmation.
func (p dataTab) deleteWhileWritten(title, command string) {
	p.Helper()
	p.redis(command)
	p.openCard("o")
	p.press(".detail", "Delete")
	p.questionHas("will be gone for good")
	for range 2 { // the checkbox has no effect until it is checked
		p.redis(command)
		p.answer("Delete the " + title)
		p.questionHas("changes again")
	}
	p.run(`document.querySelector("#question [type=checkbox]").click()`)
	p.redis(command)
	race := p.holdNextWrite()
	p.answer("Delete the " + title)
	race(command)
	p.wait("end of the card", `!document.querySelector(".detail")`)
	p.expect("EXISTS o", "0")
}

func testDeleteBusyKey(p dataTab) { p.deleteWhileWritten("key", "INCR o") }

func testDeleteBusyObject(p dataTab) {
	p.chooseDatabase(0)
	p.deleteWhileWritten("string", "INCR o")
	p.deleteWhileWritten("list", "RPUSH o a")
	p.deleteWhileWritten("hash", "HINCRBY o f 1")

	// This key changes between every read of its value and that of its TTL.
	p.run(`{
		const { source } = drystone, { call } = source;
		window.restoreCall = () => (source.call = call);
		source.call = async (method, path, ...rest) => {
			const reply = await call(method, path, ...rest);
			if (path.startsWith("v1/browse?type=key&limit=1&")) reply.body.rows[0].revision = "r0";
			return reply;
		};
	}`)
	defer p.run("restoreCall(), 0")
	p.redis("SET o a")
	p.openCard("o")
	p.press(".detail", "Delete")
	p.answer("Delete the string")
	p.says("Deleted.")
	p.wait("end of the card", `!document.querySelector(".detail")`)
	p.expect("EXISTS o", "0")
}
