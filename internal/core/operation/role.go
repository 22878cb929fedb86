package operation

// Role is a level of permission. Each role includes those before it.
type Role uint8

// The roles, in ascending order.
const (
	Anyone  Role = 1 + iota // health checks and documentation
	Monitor                 // status, members and settings
	Reader                  // reads and watches
	Writer                  // writes, sessions and the outcomes of requests
	Admin                   // changes of members and settings, events and faults
)

// String returns the name that operators will type for the role. It names the permission ("read"),
// and so differs from the constant, which names the holder (Reader).
func (r Role) String() string {
	return [...]string{"none", "none", "metrics", "read", "write", "admin"}[r]
}

// RequiredRole returns the lowest role that may call the operation.
func (d *Description) RequiredRole() Role {
	switch {
	case d.Role != 0:
		return d.Role
	case d.Read:
		return Reader
	}
	return Writer
}
