// Command otherlocks records a history of another lock service. Processes contend for a few locks through a
// faulty network, while the server and the processes are paused and killed. See the README.
//
//	go run . -service redis -for 1m -out DIR
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"
)

// service is a lock service: its server and its client.
type service struct {
	tokens string                               // "by-key" or "unordered": see go doc ticketing/model/history
	server func(data, addr string) *exec.Cmd    // returns the command that runs a server
	client func(context.Context, string) locker // connects a client to an address
}

var services = map[string]service{
	"redis": {tokens: "unordered", server: redisServer, client: redisClient},
	"etcd":  {tokens: "by-key", server: etcdServer, client: etcdClient},
}

func main() {
	if settings := os.Getenv(callerEnv); settings != "" {
		runCaller(settings)
		return
	}

	name := flag.String("service", "", "redis (with redsync) or etcd (with its concurrency package)")
	out := flag.String("out", "", "a new directory for the history, the data of the server, and a log")
	faults := flag.String("faults", "network,loss,pause-server,pause-caller,restart",
		"comma-separated faults to inject; also wipe (the server loses its data) or none")
	duration := flag.Duration("for", time.Minute, "duration of the workload, at most 3h")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *name, *out, *faults, *duration); err != nil {
		fmt.Fprintln(os.Stderr, "otherlocks:", err)
		os.Exit(2)
	}
}

// run starts a server and the callers, and injects faults. The callers append their operations to out/history.
func run(ctx context.Context, name, out, faults string, duration time.Duration) error {
	service, ok := services[name]
	if !ok {
		return fmt.Errorf("-service: unknown service %q", name)
	}
	if err := os.Mkdir(out, 0o755); err != nil {
		return fmt.Errorf("-out: %w", err)
	}

	history, err := os.OpenFile(filepath.Join(out, "history"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	log, logErr := os.Create(filepath.Join(out, "log"))
	r, relayErr := newRelay()
	if err := cmp.Or(err, logErr, relayErr); err != nil {
		return err
	}
	defer r.Close()
	fmt.Fprintln(history, "ticketing-history 1 drift 10000 uncertainty 1000 lane recorded tokens", service.tokens)

	s := &server{command: service.server, data: filepath.Join(out, "data"), addr: r.server, log: log}
	if err := s.start(); err != nil {
		return err
	}
	defer s.kill()

	ctx, cancel := context.WithTimeout(ctx, duration)
	defer cancel()
	callers, err := startCallers(ctx, name+" "+r.Addr().String(), history, log)
	if err == nil {
		err = injectFaults(ctx, faults, s, r, callers)
	}
	cancel()
	for _, c := range callers {
		err = cmp.Or(err, c.Wait())
	}
	return err
}
