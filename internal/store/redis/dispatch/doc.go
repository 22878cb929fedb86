// Package dispatch joins the commands and operations of the packages redis, planned, handlers and
// scripting into the tables that the store and the connections use. It also has the code that needs
// those complete tables: transactions and pipelines (Exec), reads from a frozen state (View), and
// the descriptions of slow commands.
package dispatch
