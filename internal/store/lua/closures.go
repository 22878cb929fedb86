package lua

// closureBytes returns the bytes that a run is charged for a closure of p.
func (p *prototype) closureBytes() int { return functionBytes + upvalueBytes*len(p.captures) }

func (s *State) newClosure(p *prototype, registers []Value, outer *function) Value {
	s.Alloc(p.closureBytes())
	closure := s.functions.one()
	closure.proto = p
	closure.upvalues = s.upvalues.take(len(p.captures))
	capture(closure.upvalues, p.captures, registers, outer)
	return Value{ref: closure}
}

// capture fills in the upvalues of a new closure. captures gives the origin of each upvalue's cell:
// one of registers, or an upvalue of outer (see prototype.captures).
func capture(upvalues []*Value, captures []int16, registers []Value, outer *function) {
	for i, from := range captures {
		if from < 0 {
			upvalues[i] = outer.upvalues[^from]
		} else {
			upvalues[i] = registers[from].ref.(*Value)
		}
	}
}

// closureGroup describes consecutive "local function" statements. The scripts of job-queue
// libraries begin with dozens of them, so the interpreter counts and allocates their closures
// together. Each statement also keeps its own instruction, which runs if tryClosures returns false.
type closureGroup struct {
	members  []groupMember
	captures []int16 // the prototype.captures of all members, concatenated
	cost     Cost    // the total cost of the members' instructions
}

type groupMember struct {
	proto    *prototype
	register int32
	inCell   bool
}

// add appends a member to the closure group. in is the member's opClosure or opCellClosure, and p
// is its function.
func (g *closureGroup) add(in instruction, p *prototype) {
	member := groupMember{proto: p, register: in.a, inCell: in.op == opCellClosure}
	g.members = append(g.members, member)
	g.captures = append(g.captures, p.captures...)
	g.cost.Steps += int64(in.steps)
	g.cost.addAllocation(p.closureBytes())
	if member.inCell {
		g.cost.addAllocation(cellBytes)
	}
}

// tryClosures creates all closures of g at once, with the same effect as the members' own
// instructions. It does nothing and returns false if that would exceed a limit, or if the run must
// allocate each object separately (State.Collects).
func (s *State) tryClosures(g *closureGroup, registers []Value, outer *function) bool {
	if s.Collects || !s.tryCount(g.cost) {
		return false
	}
	members := g.members
	closures := s.functions.take(len(members))[:len(members)]
	upvalues := s.upvalues.take(len(g.captures))
	start := 0
	for i, member := range members {
		closure := &closures[i]
		end := start + len(member.proto.captures)
		closure.proto = member.proto
		closure.upvalues = upvalues[start:end]
		start = end
	}
	cells := s.values.take(len(members))[:len(members)]
	for i, member := range members {
		closure := &closures[i]
		if member.inCell {
			cells[i].ref = closure
			registers[member.register] = Value{ref: &cells[i]}
		} else {
			registers[member.register] = Value{ref: closure}
		}
	}
	capture(upvalues, g.captures, registers, outer)
	return true
}
