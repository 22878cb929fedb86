package lua

import "strings"

// Precedences of the operators, from the weakest to the strongest.
const (
	orLevel = iota + 1
	andLevel
	compareLevel
	concatLevel
	sumLevel
	productLevel
	unaryLevel
	powerLevel
)

type operator struct {
	level int
	kind  exprKind
	op    opcode
}

var binaryOperators = map[string]operator{
	"or":  {level: orLevel, kind: orExpr},
	"and": {level: andLevel, kind: andExpr},
	"==":  {compareLevel, compareExpr, opEqual},
	"~=":  {compareLevel, compareExpr, opNotEqual},
	"<":   {compareLevel, compareExpr, opLess},
	"<=":  {compareLevel, compareExpr, opLessEqual},
	">":   {compareLevel, compareExpr, opGreater},
	">=":  {compareLevel, compareExpr, opGreaterEqual},
	"..":  {concatLevel, concatExpr, opConcat},
	"+":   {sumLevel, arithExpr, opAdd},
	"-":   {sumLevel, arithExpr, opSubtract},
	"*":   {productLevel, arithExpr, opMultiply},
	"/":   {productLevel, arithExpr, opDivide},
	"%":   {productLevel, arithExpr, opModulo},
	"^":   {powerLevel, arithExpr, opPower},
}

// node sets the height and line of e, an expression whose last token was just read. It adds one
// step for e to the current statement's cost.
func (p *parser) node(e expr) *expr {
	children, _ := e.data.([]*expr)
	for _, child := range children {
		e.height = max(e.height, child.height)
	}
	if e.left != nil {
		e.height = max(e.height, e.left.height)
	}
	if e.right != nil {
		e.height = max(e.height, e.right.height)
	}
	if e.height++; e.height > maxHeight {
		p.failTooDeep()
	}
	p.function.height = max(p.function.height, e.height)
	e.line = p.lastLine
	p.steps++
	return &e
}

// literal consumes the current token, and returns a constant expression with the value v.
func (p *parser) literal(v Value) *expr {
	p.next()
	return p.node(expr{kind: constantExpr, data: v})
}

func (p *parser) fieldName() *expr {
	return p.node(expr{kind: constantExpr, data: p.stringConstant(p.name())})
}

func (p *parser) expressions() (list []*expr) {
	for more := true; more; more = p.accept(",") {
		list = append(list, p.expression())
	}
	return list
}

func (p *parser) expression() *expr { return p.operation(orLevel) }

// operation parses an expression whose binary operators have at least the given precedence.
func (p *parser) operation(level int) *expr {
	p.nest()
	e := p.operand()
	for o := binaryOperators[p.token.kind]; o.level >= level; o = binaryOperators[p.token.kind] {
		p.next()
		if o.level != concatLevel && o.level != powerLevel {
			o.level++ // a left-associative operator needs a right operand that binds tighter
		}
		e = p.node(expr{kind: o.kind, op: o.op, left: e, right: p.operation(o.level)})
	}
	p.nesting--
	return e
}

func (p *parser) operand() *expr {
	switch p.token.kind {
	case "not":
		return p.unary(notExpr, opNot)
	case "-":
		return p.unary(unaryExpr, opNegate)
	case "#":
		return p.unary(unaryExpr, opLength)
	case "nil":
		return p.literal(Nil)
	case "true", "false":
		return p.literal(Bool(p.at("true")))
	case numberToken:
		return p.literal(Number(p.token.number))
	case stringToken:
		return p.literal(p.stringConstant(p.token.text))
	case "{":
		return p.constructor()
	case "function":
		p.next()
		return p.functionBody(p.line, false)
	case "...":
		if !p.function.variadic {
			p.fail("cannot use '...' outside a vararg function")
		}
		p.function.usesVararg = true
		p.next()
		return p.node(expr{kind: varargExpr})
	}
	return p.suffixed()
}

func (p *parser) unary(kind exprKind, op opcode) *expr {
	p.next()
	return p.node(expr{kind: kind, op: op, left: p.operation(unaryLevel)})
}

// suffixed parses a name or an expression in parentheses, and the indexes and calls after it.
func (p *parser) suffixed() (e *expr) {
	switch line := p.line; {
	case p.at(nameToken):
		e = p.resolve(p.name())
	case p.accept("("):
		e = p.node(expr{kind: parenExpr, left: p.expression()})
		p.expectClosing(")", "(", line)
	default:
		p.fail("unexpected symbol")
	}
	for {
		switch {
		case p.accept("."):
			e = p.node(expr{kind: indexExpr, left: e, right: p.fieldName()})
		case p.at("["):
			e = p.node(expr{kind: indexExpr, left: e, right: p.bracketed()})
		case p.accept(":"):
			e = p.call(e, p.fieldName())
		case p.at("("), p.at("{"), p.at(stringToken):
			e = p.call(e, nil)
		default:
			return e
		}
	}
}

func (p *parser) bracketed() *expr {
	p.expect("[")
	e := p.expression()
	p.expect("]")
	return e
}

func (p *parser) call(callee, method *expr) *expr {
	var args []*expr
	line := p.line
	switch {
	case p.at("{"), p.at(stringToken):
		args = []*expr{p.operand()}
	case !p.at("("):
		p.fail("function arguments expected")
	case line != p.lastLine:
		p.fail("ambiguous syntax (function call x new statement)")
	default:
		if p.next(); !p.at(")") {
			args = p.expressions()
		}
		p.expectClosing(")", "(", line)
	}
	e := p.node(expr{kind: callExpr, left: callee, right: method, data: args})
	e.line = line
	return e
}

func (p *parser) constructor() *expr {
	var items []*expr
	line := p.line
	p.expect("{")
	for more := true; more && !p.at("}"); more = p.accept(",") || p.accept(";") {
		items = append(items, p.item())
	}
	p.expectClosing("}", "{", line)
	return p.node(expr{kind: tableExpr, data: items})
}

func (p *parser) item() *expr {
	var key *expr
	switch {
	case p.at("["):
		key = p.bracketed()
	case p.at(nameToken) && p.nextKind() == "=":
		key = p.fieldName()
	default:
		return p.expression()
	}
	p.expect("=")
	return p.node(expr{kind: pairExpr, left: key, right: p.expression()})
}

func (p *parser) nextKind() string {
	ahead := p.lexer
	ahead.next()
	return ahead.token.kind
}

// functionBody parses a function from its parameters on.
func (p *parser) functionBody(line int32, method bool) *expr {
	f := &functionSyntax{outer: p.function, line: line}
	p.function = f
	if method {
		f.parameters = p.addVariable(nil, "self")
	}
	p.expect("(")
	for more := !p.at(")"); more; more = !f.variadic && p.accept(",") {
		switch {
		case p.at(nameToken):
			f.parameters = p.addVariable(f.parameters, p.name())
		case p.accept("..."):
			f.variadic = true
		default:
			p.fail("<name> or '...' expected")
		}
	}
	p.expect(")")
	variables := f.parameters
	if f.variadic {
		variables = p.addVariable(variables, "arg")
		f.arg = variables[len(variables)-1]
	}
	f.width = len(variables)
	f.body = p.block(variables...)
	p.expectClosing("end", "function", line)
	p.function = f.outer
	return p.node(expr{kind: functionExpr, height: f.height, data: f})
}

// stringConstant returns text as a value. Equal strings of one source get the same value, so that a
// table search can compare them by address. The text is copied, because a substring in a
// lookupCache would keep the whole source in memory.
func (p *parser) stringConstant(text string) Value {
	constant, found := p.constants[text]
	if !found {
		constant = String(strings.Clone(text))
		p.constants[text] = constant
	}
	return constant
}
