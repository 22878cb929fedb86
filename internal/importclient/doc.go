// Package importclient is the client's side of an import, behind client.Client.Import. The store's
// side is package importer, which describes the format of a batch.
//
// An import must write nothing if its input is invalid, and nothing twice if it is interrupted and
// run again. So it has these phases:
//
//  1. It reads all lines (lines.go), and parses them into parts (parser.go). A part is an object,
//     or some elements of a large object. The spool sorts the parts by name, in a temporary file if
//     they are many. Their digest is the input's ID.
//  2. It sends the parts in batches for a check, which writes nothing (run.go). A merge also makes
//     sure that it runs no job twice (merge.go).
//  3. It sends the batches again, as writes. The cluster counts the applied parts under the input's
//     ID, and a later run with the same input resumes at that position. A dry run instead compares
//     the values, and estimates the size (forecast.go).
//
// Package client imports this package, and reaches the nodes for it through the interface Cluster.
// Options, Result and the types within them have public twins there, such as client.ImportResult,
// which document their fields. Aliases would hide those fields from the client's documentation.
package importclient
