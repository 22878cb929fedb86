// Package settingscmd implements the command settings, which shows and changes the replicated
// settings of a cluster.
package settingscmd
