package lua

type exprKind uint8

const (
	constantExpr exprKind = iota // data is a Value
	varargExpr
	localExpr    // data is the *variable
	upvalueExpr  // data is the *variable
	globalExpr   // data is the name, as a Value
	functionExpr // data is the *functionSyntax
	tableExpr    // data is a []*expr of positional items and pairs
	pairExpr     // [left] = right, in a table constructor
	indexExpr    // left[right]
	callExpr     // left(data...), or left:right(data...)
	parenExpr    // (left)
	unaryExpr    // op left
	notExpr      // not left
	arithExpr    // left op right
	compareExpr  // left op right
	concatExpr   // left .. right
	andExpr      // left and right
	orExpr       // left or right
)

// expr is a node in the syntax tree of an expression. The struct is kept small, because a script
// can need one node for each byte of its source.
type expr struct {
	kind        exprKind
	op          opcode
	height      uint16 // the height of this subtree, including nested function bodies
	line        int32
	left, right *expr
	data        any
}

func (e *expr) constant() Value     { return e.data.(Value) }
func (e *expr) variable() *variable { return e.data.(*variable) }
func (e *expr) list() []*expr       { return e.data.([]*expr) }

// isMultiple reports whether e can have any number of values.
func (e *expr) isMultiple() bool { return e.kind == callExpr || e.kind == varargExpr }

// bare returns e without parentheses.
func (e *expr) bare() *expr {
	for e.kind == parenExpr {
		e = e.left
	}
	return e
}

type statementKind uint8

const (
	localStatement         statementKind = iota // local variables = values
	localFunctionStatement                      // local function variables[0]; it can call itself
	assignStatement                             // targets = values
	callStatement                               // values[0] is the call
	doStatement                                 // do body end
	ifStatement                                 // body is a chain of clauses
	clauseStatement                             // if values[0] then body; `else` has no values
	whileStatement                              // while values[0] do body end
	repeatStatement                             // repeat body until values[0]
	countStatement                              // for variables[0] = values do body end
	iterateStatement                            // for variables in values do body end
	returnStatement                             // return values
	breakStatement
)

// statement is a node of a block, which is a chain of statements.
type statement struct {
	kind            statementKind
	line            int32
	steps           int32 // the statement's cost, not counting its body
	variables       []*variable
	targets, values []*expr
	body, next      *statement
}

func (s *statement) isLocalFunction() bool { return s != nil && s.kind == localFunctionStatement }

// variable is a local variable or parameter.
type variable struct {
	name     string
	owner    *functionSyntax
	shadowed *variable // the variable of the same name that this one hides
	used     bool
	captured bool  // an inner function uses it, so its register holds a cell (a *Value)
	register int32 // set by the compiler
}

type functionSyntax struct {
	outer      *functionSyntax
	line       int32 // 0 for the main function
	parameters []*variable
	variadic   bool
	usesVararg bool
	arg        *variable // Lua 5.1's implicit table of the extra arguments
	upvalues   []*variable
	body       *statement
	width      int    // the stack slots that a call is charged for; see meter.go
	height     uint16 // the height of the function's highest expression tree

	// These fields are used only while the function is being parsed.
	scope []*variable
	loops int
}
