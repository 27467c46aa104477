// Package schema defines how the catalog stores its rows: the buckets, their keys, and the encoding of the
// values. It also has functions that read single rows. Only package raftfsm writes rows, and package view has
// the queries.
//
// ../FORMAT.md specifies schema version 1.
package schema
