package scripting

import "github.com/drystone-store/drystone/internal/store/lua"

// LuaStateOf returns the state in which an Execution runs its scripts.
func LuaStateOf(x *Execution) *lua.State { return interpreterOf(x).state }

// ScriptTable lets a test allow the blocking commands in scripts.
var ScriptTable = scriptTable
