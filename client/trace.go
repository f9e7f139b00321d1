package client

import "context"

// Trace is a hook for tracing and metrics. The client calls it with the caller's context when a request starts, and
// calls the returned function, if not nil, when the request ends.
//
// op is "acquire" or "release". The outcome is "granted", "held" or "busy" for an acquire; "released", "lost" or "gone"
// for a release; or "not-sent" or "indeterminate" for either. err is the error returned to the caller. For example,
// with OpenTelemetry:
//
//	options.Trace = func(ctx context.Context, op, key string) func(outcome string, err error) {
//		began := time.Now()
//		ctx, span := tracer.Start(ctx, "lock."+op, trace.WithAttributes(attribute.String("lock.key", key)))
//		return func(outcome string, err error) {
//			labels := []attribute.KeyValue{attribute.String("op", op), attribute.String("outcome", outcome)}
//			duration.Record(ctx, time.Since(began).Seconds(), metric.WithAttributes(labels...))
//			span.SetAttributes(labels...)
//			if err != nil {
//				span.SetStatus(codes.Error, err.Error())
//			}
//			span.End()
//		}
//	}
//
// Here tracer is a trace.Tracer and duration is a metric.Float64Histogram. For gauges, use [Client.Stats].
//
// The hook runs on the caller's goroutine, so a panic in the hook propagates to the caller. A panic does not leak a
// lock. If the hook panics after a successful acquire, the client releases the grant. If it panics at the start of a
// release, the client sends the release anyway. These releases are not traced.
type Trace func(ctx context.Context, op, key string) func(outcome string, err error)

// startTrace calls the Trace hook, if any, and returns the function to call when the request ends. It never returns
// nil.
func (c *Client) startTrace(ctx context.Context, op, key string) func(outcome string, err error) {
	if c.trace != nil {
		if done := c.trace(ctx, op, key); done != nil {
			return done
		}
	}
	return func(string, error) {}
}
