package api

// ClusterVersion is the highest cluster version that this program knows. What nodes send each other
// or keep in common changes its form only with the cluster version. The leader raises it by an
// entry (Entry.Raise) once every member has said that it knows the new one. From that entry on the
// new rules hold on every replica, and a node that does not know them can't take part any more.
//
//	1  what the first release knows
//	2  slots; keys count less, and leave an eighth of the table to others
//	3  things that fall due, keys, decisions, transactions, reserved items
//	4  results, pushes and the cost of a batch have bounds; expiry is spread over entries;
//	   the setting max_data_bytes; the nodes of the store compare their states
//	5  the store judges a write at the quota by its effect; long values; anchors of SCAN;
//	   a node-assigned request ID works as an idempotency key; scripts
const ClusterVersion = 5

// HeldVersion is the cluster version of the previous release. The cluster does not go beyond it
// while a member runs with --hold-upgrades.
const HeldVersion = ClusterVersion - 1
