// Package plaintext holds the requests that test the six plain-text routes. The store and
// examples/stack both serve those routes, and both must pass.
package plaintext

import "strings"

// Step is a request, and the store's response to it.
type Step struct {
	Route, Body string
	Status      int
	Reply       string
}

const (
	badPush  = "bad_request: the body must be a stack name, a comma and a value, such as 1,10\n"
	noName   = "empty_body: the body must be the name of a stack, such as 1\n"
	twoLines = "bad_request: the body must be one line, but has several\n"
	tooLong  = "bad_name: The name has 513 bytes; the maximum is 512.\n"
)

// Steps must be sent in order, to a cluster without stacks. They leave the value 40 on stack 1.
var Steps = []Step{
	{"/sId", "1", 404, "no_such_stack: There is no stack \"1\".\n"},
	{"/sPush", "1,10", 404, "no_such_stack: There is no stack \"1\".\n"},
	{"/sPop", "1", 404, "no_such_stack: There is no stack \"1\".\n"},
	{"/sTop", "1", 404, "no_such_stack: There is no stack \"1\".\n"},
	{"/sSize", "1", 404, "no_such_stack: There is no stack \"1\".\n"},
	{"/sCreate", "1", 200, "1\n"},
	{"/sId", "1", 200, "1\n"},
	{"/sSize", "1", 200, "0\n"},
	{"/sTop", "1", 204, ""},
	{"/sPop", "1", 204, ""},
	{"/sPush", "1,10", 200, "1\n"},
	{"/sPush", "1,20,30", 200, "2\n"},
	{"/sCreate", "1", 200, "1\n"}, // it erases nothing
	{"/sSize", "1", 200, "2\n"},
	{"/sTop", "1", 200, "20,30\n"},
	{"/sPop", "1", 200, "20,30\n"},
	{"/sPop", "1\n", 200, "10\n"},
	{"/sPop", "1", 204, ""},
	{"/sPush", "1,40\r\n", 200, "1\n"},
	{"/sTop", "1\r\n", 200, "40\n"},
	{"/sPush", "1", 400, badPush},
	{"/sPush", "1,", 400, badPush},
	{"/sPush", ",10", 400, badPush},
	{"/sPush", "", 400, badPush},
	{"/sPush", "\n", 400, badPush},
	{"/sCreate", "", 400, noName},
	{"/sId", "", 400, noName},
	{"/sPop", "\n", 400, noName},
	{"/sPop", "1\n\n", 400, twoLines},
	{"/sPush", "1,50\n1,60\n", 400, twoLines},
	{"/sTop", "", 400, noName},
	{"/sSize", "", 400, noName},
	{"/sCreate", "\xff", 200, "\xff\n"},
	{"/sPush", "\xff,1", 200, "1\n"},
	{"/sCreate", strings.Repeat("x", 513), 400, tooLong},
	{"/sSize", "1", 200, "1\n"},
}
