// Package jepsen reads the lock histories of Jepsen and Knossos, in EDN or JSON.
//
// A file has one map per event, optionally enclosed in a vector or list:
//
//	{:type :invoke, :f :acquire, :process 3, :time 371408519, :index 2}
//	{:type :ok, :f :acquire, :process 3, :time 371411010, :index 3, :value {:fence 9}}
//
// The :f is :acquire or :release. The :type is :invoke, :ok, :fail (no effect) or :info (the process crashed, and the
// operation may take effect at any later time, or never). Events are ordered by their place in the file, not by :time.
// [File.Notes] lists the events and fields that were ignored.
//
// # Lock names and fences
//
// An invocation names its lock with a :value that is a scalar or a [name value] pair, or with a field :key, :lock or
// :name, in the event or in its :value. Either all invocations name a lock, or none does.
//
// A successful acquire may have a positive integer :fence, in the event or in its :value. The fences of each lock must
// increase.
//
// # Who may release a lock
//
// There are no leases: a process holds a lock until it releases it. Unlike the mutex of Knossos, a lock has an owner,
// and a release by another process is a violation.
//
// The exception is a crash, after which Jepsen continues the thread under a new process number. The file does not say
// which, so any process may release a lock that a crashed process held, or that its last acquire may have obtained.
// Each such grant explains one release. An indeterminate release never frees a grant that was made after its call.
//
// # Refusals
//
// [Read] returns an error rather than guess: for a file that ends within a value, for lock operations under other names
// such as :unlock, and where the verdict would depend on which process continues a crashed one. An event may have up to
// 4 MiB and 100 levels of nesting, and a file up to [history.OpsMax] events.
package jepsen
