package operation

// Role is a level of permission. Compare roles with Includes.
type Role uint8

// The roles. Their numbers are a stored format: the log has the caller's role with each script.
const (
	Anyone      Role = 1 + iota // health checks and documentation
	Monitor                     // status, members and settings
	Reader                      // reads and watches
	Writer                      // writes, sessions and the outcomes of requests
	Admin                       // changes of members and settings, events and faults
	BackupAgent                 // everything that Monitor may do, and backups
)

// TokenRoles are the roles that a token can have.
var TokenRoles = []Role{Monitor, BackupAgent, Reader, Writer, Admin}

// Includes reports whether r allows everything that other allows. Up to Admin, each role includes
// those before it. BackupAgent is apart: it includes Monitor, and only Admin includes BackupAgent.
func (r Role) Includes(other Role) bool {
	switch {
	case other == BackupAgent:
		return r == BackupAgent || r == Admin
	case r == BackupAgent:
		return other <= Monitor
	}
	return r >= other
}

// String returns the name that operators will type for the role. It names the permission ("read"),
// and so differs from the constant, which names the holder (Reader).
func (r Role) String() string {
	return [...]string{"none", "none", "metrics", "read", "write", "admin", "backup"}[r]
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
