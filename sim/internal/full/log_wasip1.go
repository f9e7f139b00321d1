package main

import _ "unsafe" // for go:linkname

// slogIgnorePC stops package slog from walking the stack to find each record's source line. Source lines are never
// printed, and under WebAssembly the walk adds several percent to a sweep's running time.
//
//go:linkname slogIgnorePC log/slog/internal.IgnorePC
var slogIgnorePC bool

func init() { slogIgnorePC = true }
