package main

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"

	"ticketing/sim/adapter/wasm/guest"
)

var (
	mutex  sync.Mutex
	shared sync.RWMutex
	locker = shared.RLocker()
	table  = map[string]int{}
	flag   atomic.Bool
	signal = make(chan struct{}, 1)
)

// passPoints runs through one preemption point of each kind, as well as code that must not contain any.
func passPoints(env *guest.Env) {
	mutex.Lock()
	inlinable()
	mutex.Unlock()
	locker.Lock()
	defer locker.Unlock()
	flag.Store(true)
	signal <- struct{}{}
	unsplittable()

	// The collector runs while this goroutine is preempted, when nothing else refers to the closure.
	go runtime.GC()
	if newCounter(41)() != 42 {
		panic("a closure has lost its variables")
	}
	env.Dial(doneContext{}, "a:1")
}

func inlinable() { table["key"]++ }

//go:nosplit
func unsplittable() { table["key"]++ }

func newCounter(n int) func() int {
	return func() int {
		n += len(signal)
		inlinable()
		return n
	}
}

// A doneContext is a custom context that makes package guest call back into client code.
type doneContext struct{ context.Context }

func (doneContext) Err() error {
	table["key"]++
	return context.Canceled
}
