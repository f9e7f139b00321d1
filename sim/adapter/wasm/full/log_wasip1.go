package main

import _ "unsafe" // for go:linkname

// slogIgnorePC keeps package slog from walking the stack for the source line of each record. No record shows that, and
// in WebAssembly the walk costs several percent of a sweep.
//
//go:linkname slogIgnorePC log/slog/internal.IgnorePC
var slogIgnorePC bool

func init() { slogIgnorePC = true }
