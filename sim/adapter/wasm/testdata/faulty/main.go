// Command faulty is a test guest in which each acquire's key selects its behavior.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/adapter/wasm/guest"
)

func main() {
	if os.Getenv("SKIP_MAIN") != "" {
		return
	}
	println("booting")
	guest.Main(trace.Traits{Shutdown: true}, func(env *guest.Env) (*guest.Client, error) {
		if len(env.Addrs) == 0 {
			return nil, errors.New("no addresses")
		}
		acquire := func(ctx context.Context, key string, _, lease time.Duration) (guest.Grant, trace.Outcome) {
			println("doing", key)
			act(ctx, env, key)
			release := func(context.Context) trace.Outcome { return trace.Released }
			return guest.Grant{Token: rand.Uint64(), ValidUntil: time.Now().Add(lease), Release: release}, trace.Granted
		}
		return &guest.Client{Acquire: acquire, Close: func() {}, CheckLeaks: true}, nil
	})
}

var kept [][]byte

func act(ctx context.Context, env *guest.Env, key string) {
	switch key {
	case "panic":
		panic("a bug")
	case "chatty-panic":
		os.Stdout.WriteString("panic: recovered\n")
		debug.PrintStack()
		os.Stdout.WriteString(strings.Repeat("chatter\n", 100_000) + "unfinished")
		recurse(80)
	case "flood":
		for chunk := make([]byte, 1<<20); ; {
			os.Stdout.Write(chunk)
		}
	case "sleepers":
		for range 3 {
			go func() { time.Sleep(time.Hour) }()
		}
	case "check":
		env.Fail(&trace.Failure{Property: "Lost Update: a/b", Site: "ledger"})
		env.Fail(&trace.Failure{})
	case "exit":
		os.Exit(3)
	case "labelled":
		pprof.Do(context.Background(), pprof.Labels("role", "reader"), func(context.Context) { select {} })
	case "deadlock":
		select {}
	case "loop":
		for {
		}
	case "memory":
		for {
			kept = append(kept, make([]byte, 16<<20))
		}
	case "garbage":
		for range 20 {
			kept = [][]byte{make([]byte, 8<<20)}
		}
	case "goroutine":
		go func() { select {} }()
	case "timer":
		time.AfterFunc(time.Hour, func() {})
	case "clocks":
		start := time.Now()
		time.Sleep(time.Second)
		panic("wall " + time.Now().Round(0).Sub(start).String() + ", monotonic " + time.Since(start).String())
	case "points":
		passPoints(env)
	case "echo":
		echo(ctx, env)
	case "keep":
		kept = append(kept, make([]byte, 256))
	case "linger":
		go func(buf []byte) {
			time.Sleep(time.Second)
			runtime.KeepAlive(buf)
		}(make([]byte, 4096))
	case "socket":
		env.Dial(ctx, env.Addrs[0])
	case "context":
		fmt.Println(ctx.Err())
	case "transport":
		describeTransport(ctx, env)
	}
}

// describeTransport prints the results of dialing, reading from and closing a connection.
func describeTransport(ctx context.Context, env *guest.Env) {
	conn, err := env.Dial(ctx, env.Addrs[0])
	fmt.Println("dial:", err)
	if err != nil {
		return
	}
	for err == nil {
		buf := []byte("....")
		var n int
		n, err = conn.Read(buf)
		fmt.Printf("read: %d %q %v\n", n, buf, err)
	}
	fmt.Println("close:", conn.Close())
}

func recurse(depth int) {
	if depth == 0 {
		panic("a deep bug")
	}
	recurse(depth - 1)
}

// echo echoes incoming data for one second.
func echo(ctx context.Context, env *guest.Env) {
	conn, err := env.Dial(ctx, env.Addrs[0])
	if err != nil {
		return
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Second))
	if _, err := io.Copy(conn, conn); !errors.Is(err, os.ErrDeadlineExceeded) {
		panic(err)
	}
}
