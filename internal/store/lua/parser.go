package lua

import (
	"fmt"
	"slices"
)

// Limits on a script's source. They bound the depth of the Go stack, and keep the time of
// compilation linear in the source's length.
const (
	maxNesting  = 198  // the depth of nested blocks and operands
	maxHeight   = 2000 // the height of an expression's tree, which also grows along a+b+c
	maxLocals   = 200
	maxUpvalues = 60
)

// parser builds the syntax tree by recursive descent. This file has scopes and statements.
type parser struct {
	lexer
	function  *functionSyntax
	visible   map[string]*variable
	constants map[string]Value // one shared value for each distinct string; see stringConstant
	nesting   int
	steps     int32 // the steps of the current statement so far
}

// parse returns the main function of a source, or panics with a syntaxError.
func parse(source string) *functionSyntax {
	main := &functionSyntax{variadic: true}
	p := parser{
		lexer: lexer{source: source, line: 1}, function: main,
		constants: map[string]Value{}, visible: map[string]*variable{},
	}
	p.next()
	main.body = p.block()
	p.expect(endToken)
	return main
}

func (p *parser) at(kind string) bool { return p.token.kind == kind }

func (p *parser) accept(kind string) bool {
	if !p.at(kind) {
		return false
	}
	p.next()
	return true
}

func (p *parser) expect(kind string) {
	if !p.accept(kind) {
		p.fail("'" + kind + "' expected")
	}
}

// expectClosing is like expect, but names the opening token if that is on another line.
func (p *parser) expectClosing(kind, opening string, line int32) {
	if !p.at(kind) && line != p.line {
		p.fail(fmt.Sprintf("'%s' expected (to close '%s' at line %d)", kind, opening, line))
	}
	p.expect(kind)
}

func (p *parser) name() string {
	name := p.token.raw
	p.expect(nameToken)
	return name
}

func (p *parser) nest() {
	if p.nesting++; p.nesting > maxNesting {
		p.failTooDeep()
	}
}

func (p *parser) failTooDeep() { panic(syntaxError{p.line, "chunk has too many syntax levels"}) }

func (p *parser) failLimit(f *functionSyntax, limit int, noun string) {
	subject := "main function"
	if f.outer != nil {
		subject = fmt.Sprintf("function at line %d", f.line)
	}
	panic(syntaxError{p.line, fmt.Sprintf("%s has more than %d %s", subject, limit, noun)})
}

// addVariable appends a new local variable to list. The variables in list come into scope later,
// with declare.
func (p *parser) addVariable(list []*variable, name string) []*variable {
	if len(p.function.scope)+len(list) >= maxLocals {
		p.failLimit(p.function, maxLocals, "local variables")
	}
	return append(list, &variable{name: name, owner: p.function})
}

func (p *parser) variables() (list []*variable) {
	for more := true; more; more = p.accept(",") {
		list = p.addVariable(list, p.name())
		p.steps++
	}
	return list
}

// declare brings variables into scope.
func (p *parser) declare(list []*variable) {
	for _, v := range list {
		v.shadowed, p.visible[v.name] = p.visible[v.name], v
	}
	p.function.scope = append(p.function.scope, list...)
}

// closeScope ends the scope of all but the function's first n variables.
func (p *parser) closeScope(n int) {
	for _, v := range slices.Backward(p.function.scope[n:]) {
		p.visible[v.name] = v.shadowed
	}
	p.function.scope = p.function.scope[:n]
}

// resolve returns the expression for a name. If the name is a local variable of an outer function,
// resolve adds it to the upvalues of the current function and of each function in between.
func (p *parser) resolve(name string) *expr {
	v := p.visible[name]
	if v == nil {
		return p.node(expr{kind: globalExpr, data: p.stringConstant(name)})
	}
	v.used = true
	if v.owner == p.function {
		return p.node(expr{kind: localExpr, data: v})
	}
	v.captured = true
	for f := p.function; f != v.owner && !slices.Contains(f.upvalues, v); f = f.outer {
		if len(f.upvalues) == maxUpvalues {
			p.failLimit(f, maxUpvalues, "upvalues")
		}
		f.upvalues = append(f.upvalues, v)
	}
	return p.node(expr{kind: upvalueExpr, data: v})
}

func (p *parser) atBlockEnd() bool {
	return p.at("end") || p.at("else") || p.at("elseif") || p.at("until") || p.at(endToken)
}

// block parses statements in a new scope, which begins with the given variables.
func (p *parser) block(variables ...*variable) *statement {
	outer := len(p.function.scope)
	p.declare(variables)
	body := p.statements()
	p.closeScope(outer)
	return body
}

func (p *parser) statements() (first *statement) {
	p.nest()
	for link := &first; !p.atBlockEnd(); {
		s := p.counted(p.statement)
		*link, link = s, &s.next
		p.accept(";")
		if s.kind == returnStatement || s.kind == breakStatement {
			break
		}
	}
	p.nesting--
	return first
}

// counted calls fill to parse a new statement, and returns the statement with its steps set. It
// also updates the function's width (meter.go).
func (p *parser) counted(fill func(*statement)) *statement {
	s, outer := &statement{line: p.line}, p.steps
	p.steps = 1
	fill(s)
	s.steps, p.steps = p.steps, outer
	p.function.width = max(p.function.width, len(p.function.scope)+int(s.steps))
	return s
}

func (p *parser) statement(s *statement) {
	switch {
	case p.accept("local"):
		p.local(s)
	case p.at("if"):
		p.conditional(s)
	case p.accept("for"):
		p.forLoop(s)
	case p.accept("function"):
		p.definition(s)
	case p.accept("do"):
		s.kind, s.body = doStatement, p.block()
		p.expectClosing("end", "do", s.line)
	case p.accept("while"):
		s.kind, s.values = whileStatement, []*expr{p.expression()}
		p.loopBody(s, "while", s.line)
	case p.accept("repeat"):
		outer := len(p.function.scope)
		p.function.loops++
		s.kind, s.body = repeatStatement, p.statements()
		p.function.loops--
		p.expectClosing("until", "repeat", s.line)
		s.values = []*expr{p.expression()}
		p.closeScope(outer)
	case p.accept("return"):
		s.kind = returnStatement
		if !p.atBlockEnd() && !p.at(";") {
			s.values = p.expressions()
		}
	case p.accept("break"):
		s.kind = breakStatement
		if p.function.loops == 0 {
			p.fail("no loop to break")
		}
	default:
		p.callOrAssignment(s)
	}
}

func (p *parser) local(s *statement) {
	if p.accept("function") {
		s.kind, s.variables = localFunctionStatement, p.addVariable(nil, p.name())
		p.steps++
		p.declare(s.variables)
		s.values = []*expr{p.functionBody(p.line, false)}
		return
	}
	s.kind, s.variables = localStatement, p.variables()
	if p.accept("=") {
		s.values = p.expressions()
	}
	p.declare(s.variables)
}

func (p *parser) conditional(s *statement) {
	s.kind = ifStatement
	s.body = p.counted(p.clause)
	for last := s.body; last.values != nil && (p.at("elseif") || p.at("else")); last = last.next {
		last.next = p.counted(p.clause)
	}
	p.expectClosing("end", "if", s.line)
}

func (p *parser) clause(s *statement) {
	if !p.accept("else") {
		p.next()
		s.values = []*expr{p.expression()}
		p.expect("then")
	}
	s.kind, s.body = clauseStatement, p.block()
}

func (p *parser) forLoop(s *statement) {
	line := s.line
	s.variables = p.variables()
	switch single := len(s.variables) == 1; {
	case single && p.accept("="):
		s.values = []*expr{p.expression()}
		p.expect(",")
		s.values = append(s.values, p.expression())
		if p.accept(",") {
			s.values = append(s.values, p.expression())
		}
		s.kind, s.line = countStatement, p.line
	case single && !p.at("in"):
		p.fail("'=' or 'in' expected")
	default:
		p.expect("in")
		s.kind, s.line = iterateStatement, p.line
		s.values = p.expressions()
	}
	p.loopBody(s, "for", line)
}

func (p *parser) loopBody(s *statement, keyword string, line int32) {
	p.expect("do")
	p.function.loops++
	s.body = p.block(s.variables...)
	p.function.loops--
	p.expectClosing("end", keyword, line)
}

// definition parses "function a.b:c() end" as an assignment.
func (p *parser) definition(s *statement) {
	target, method := p.resolve(p.name()), false
	for !method && (p.at(".") || p.at(":")) {
		method = p.at(":")
		p.next()
		target = p.node(expr{kind: indexExpr, left: target, right: p.fieldName()})
	}
	s.kind, s.targets = assignStatement, []*expr{target}
	s.values = []*expr{p.functionBody(s.line, method)}
}

func (p *parser) callOrAssignment(s *statement) {
	e := p.suffixed()
	if e.kind == callExpr {
		s.kind, s.values = callStatement, []*expr{e}
		return
	}
	for ; ; e = p.suffixed() {
		if e.kind != localExpr && e.kind != upvalueExpr && e.kind != globalExpr && e.kind != indexExpr {
			p.fail("syntax error")
		}
		if len(s.targets) == maxLocals {
			p.failLimit(p.function, maxLocals, "variables in assignment")
		}
		s.targets = append(s.targets, e)
		if !p.accept(",") {
			break
		}
	}
	p.expect("=")
	s.kind, s.values = assignStatement, p.expressions()
	s.line = p.lastLine
}
