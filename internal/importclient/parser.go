package importclient

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/codec"
)

const (
	formatName    = "drystone export"
	formatVersion = 1

	maxNameBytes    = 512
	maxDatabase     = 15
	maxElementBytes = 24<<20 - 1024 // so that a part with one such element fits in a request
)

func withCommonFields(own ...string) []string {
	return append([]string{"type", "name", "db", "encoding"}, own...)
}

func withTTLFields(own ...string) []string {
	return append(withCommonFields("ttl_ms", "expires_at"), own...)
}

// importTypes has the name, the fields and the parser of each type.
var importTypes = [...]struct {
	name   string
	fields []string
	parse  func(*importParser, jsonFields)
}{
	typeKey:       {"key", withTTLFields("value"), (*importParser).parseValue},
	typeDecision:  {"decision", withCommonFields("value"), (*importParser).parseValue},
	typeHash:      {"hash", withTTLFields("fields"), (*importParser).parseHash},
	typeSet:       {"set", withTTLFields("members"), (*importParser).parseSet},
	typeSortedSet: {"zset", withTTLFields("scores"), (*importParser).parseSortedSet},
	typeStream: {
		"stream", withTTLFields("entries", "last_id", "entries_added", "max_deleted_id", "group",
			"consumers", "pending"),
		(*importParser).parseStream,
	},
	typeStack: {
		"stack", withTTLFields("items", "deliveries", "delayed", "transient", "failures", "paused",
			"unique", "kept", "limit", "groups"),
		(*importParser).parseStack,
	},
}

// importParser turns lines into parts.
type importParser struct {
	limits importLimits
	emit   func(*importPart) error
	err    error

	export   uint64 // the line on which the current export begins; 0 outside an export
	part     importPart
	inBase64 bool
}

// parseLines calls emit for the parts of all lines, in their order.
func parseLines(r io.Reader, limits importLimits, emit func(*importPart) error) error {
	lines, err := newLineReader(r)
	if err != nil {
		return err
	}
	p, f := &importParser{limits: limits, emit: emit}, jsonFields{}
	for p.err == nil {
		line, err := lines.next()
		switch {
		case err == io.EOF && p.part.line == 0:
			return lineError(0, "the input is empty; if it comes from a pipe, check the command before it")
		case err == io.EOF && p.export > 0:
			return lineError(p.part.line, `the export is cut: it ends here, without its last line, which `+
				`has "end":true`)
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case len(line) == 0:
			continue
		}
		p.part = importPart{line: lines.number, export: p.export, elements: p.part.elements[:0]}
		if line[0] != '{' || !utf8.Valid(line) || !jsontext.Value(line).IsValid(syntaxOnly) {
			p.explainSyntax(line, lines.ended)
		} else if f = p.object(f[:0], "a line", line); f.get("format") != nil && f.get("type") == nil {
			p.parseFrame(f)
		} else {
			p.parseObject(f)
		}
	}
	return p.err
}

// explainSyntax reports why a line is not a JSON object.
func (p *importParser) explainSyntax(line []byte, last bool) {
	err := json.Unmarshal(line, new(jsontext.Value), syntaxOnly)
	syntax, _ := errors.AsType[*jsontext.SyntacticError](err)
	incomplete := errors.Is(err, io.ErrUnexpectedEOF)
	switch {
	case line[0] == '[':
		p.failf("the input is a JSON array, not one object on each line: pipe it through `jq -c '.[]'`")
	case incomplete && last:
		p.failf("the input is cut: it ends within a JSON object")
	case !utf8.Valid(line):
		p.failf(`the line is not valid UTF-8: save the file as UTF-8, and use "encoding":"base64" for ` +
			`binary data`)
	case line[0] != '{':
		p.failf(`expected a JSON object such as {"type":"key","name":"a","value":"1"}, not %.40q`, line)
	case incomplete:
		p.failf("the JSON object does not end on its line: if the input is pretty-printed, pipe it " +
			"through `jq -c .`")
	default:
		p.failf("the line is not valid JSON at byte %d, %.20q: %v", syntax.ByteOffset+1,
			line[syntax.ByteOffset:], syntax.Err)
	}
}

// parseFrame reads the first or the last line of an export. It ignores other fields, which a filter
// such as jq may have added to every line.
func (p *importParser) parseFrame(f jsonFields) {
	if !f.get("format").isWord(formatName) {
		p.mismatch("format", f.get("format"), `"`+formatName+`"`)
	}
	version := p.number("version", f.get("version"), 1, maxNumber)
	switch end := p.choice("end", f.get("end"), "false", "true"); {
	case version > formatVersion:
		p.failf("the export has format version %d, and this release reads version %d: import it with "+
			"a newer release", version, formatVersion)
	case end && p.export == 0:
		p.failf("the export is cut: this is its last line, and its first line is missing")
	case end:
		p.export = 0
	case p.export > 0:
		p.failf("the export that begins on line %d is cut: another begins before its last line", p.export)
	default:
		p.export = p.part.line
	}
}

func (p *importParser) parseObject(f jsonFields) {
	part, name := &p.part, f.get("type").word()
	for of := range importTypes {
		if len(name) > 0 && bytes.EqualFold(name, []byte(importTypes[of].name)) {
			part.of = byte(of)
			break
		}
	}
	if part.of == 0 {
		p.mismatch("type", f.get("type"), "key, stack, decision, hash, set, zset or stream")
		return
	}
	t := &importTypes[part.of]
	p.only(f, t.name, t.fields...)
	p.inBase64 = p.choice("encoding", f.get("encoding"), "utf-8", "base64")
	part.database = byte(p.number("db", f.get("db"), 0, maxDatabase))
	part.ttlMs = p.number("ttl_ms", f.get("ttl_ms"), 1, maxNumber)
	part.expiresAt = p.absoluteTime("expires_at", f.get("expires_at"), part.ttlMs)
	switch part.name = p.text("name", f.get("name")); {
	case p.err != nil:
	case len(part.name) == 0 || len(part.name) > maxNameBytes:
		p.failf("the name has %d bytes; it must have 1 to %d", len(part.name), maxNameBytes)
	case !bytes.HasPrefix(part.name, p.limits.prefix):
		e := lineError(part.line, "the name %q is outside the token's prefix %q", part.name,
			p.limits.prefix)
		e.Err, p.err = ErrForbidden, e
	default:
		if t.parse(p, f); part.count == 0 && part.of != typeStack && part.of != typeStream {
			p.failf("the %s %q is empty; only a stack or a stream can be", t.name, part.name)
		}
		p.flush()
	}
}

// add appends an element to the current part. If that part is full, add first emits it and begins a
// new one.
func (p *importParser) add(member, value []byte) {
	part, size := &p.part, len(member)+len(value)
	if size > maxElementBytes {
		p.failf("an element is too large: it has %d bytes, and one request holds %d", size,
			maxElementBytes)
	}
	if part.count == maxPartElements || part.count > 0 && len(part.elements)+size > maxPartBytes {
		p.flush()
	}
	part.count++
	part.elements = codec.AppendBytes(codec.AppendBytes(part.elements, member), value)
}

func (p *importParser) flush() {
	if p.err == nil {
		p.err = p.emit(&p.part)
	}
	p.part.count, p.part.elements, p.part.dueAt = 0, p.part.elements[:0], p.part.dueAt[:0]
}

func (p *importParser) parseValue(f jsonFields) { p.add(nil, p.value("value", f.get("value"))) }

func (p *importParser) parseHash(f jsonFields) {
	p.pairs("fields", f.get("fields"), func(name, value rawJSON) {
		p.add(p.value("a field", name), p.hashValue("a field's value", value))
	})
}

func (p *importParser) parseSet(f jsonFields) {
	for member := range p.array("members", f.get("members")).all {
		p.add(p.value("a member", member), nil)
	}
}

func (p *importParser) parseSortedSet(f jsonFields) {
	p.pairs("scores", f.get("scores"), func(member, score rawJSON) {
		p.add(p.value("a member", member), p.score(score))
	})
}
