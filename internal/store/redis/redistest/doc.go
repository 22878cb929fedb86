// Package redistest has a keyspace on which tests execute Redis operations without a log.
package redistest
