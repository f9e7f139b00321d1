package client_test

import (
	"crypto/tls"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

const missingUnit = ": a unit such as time.Second is probably missing"

func TestInvalidAddresses(t *testing.T) {
	for _, test := range []struct {
		problem       string
		validWithDial bool
		addrs         []string
	}{
		{"which contains whitespace", false, []string{" b:1", "b:1 ", "b :1", "\tb:1", "b:1\r", "b:1\n", "\u00a0b:1"}},
		{"which contains the invisible character U+", false,
			[]string{"\ufeffb:1", "b\u200b:1", "b\x00:1", "b\x7f:1", "b\u3164:1", "b\ufe0f:1"}},
		{"which contains a comma", false, []string{"b:1,c:1", "b:1, c:1", "b,c:1", "b:1,"}},
		{"but must be host:port", true,
			[]string{"tcp://b:1", "unix:///run/b", "b:1/", "b:+1", "::1:1", "b:1;c:1"}},
		{"whose host is neither", true, []string{"//b:1", "user@b:1", `"b:1`, "$HOST:1", "*:1", "b..c:1", ".:1", "-b:1",
			"b;c:1", "bücher:1", "10.0.0.256:1", "10.0.1:1", "010.0.0.1:1", "[::g]:1", strings.Repeat("b", 64) + ":1"}},
		{`which would not match the leader hint "b:1"`, true, []string{"b:01", "[b]:1"}},
	} {
		for _, addr := range test.addrs {
			want := fmt.Sprintf("client: Options.Addrs[1] is %q, %s", addr, test.problem)
			o := client.Options{Addrs: []string{"a:1", addr}}
			_, err := client.New(o)
			require.ErrorContains(t, err, want)

			o.Dial = clienttest.DialTCP
			if test.validWithDial {
				start(t, o)
				continue
			}
			_, err = client.New(o)
			require.ErrorContains(t, err, want)
		}
	}
}

func TestUnusualOptionsAreValid(t *testing.T) {
	a := []string{"a:1"}
	for _, o := range []client.Options{
		{Addrs: []string{"a:1", "A:1", "a.:1", "my_app-1.example:1", "1.example:1", strings.Repeat("a", 63) + ":1"}},
		{Addrs: []string{"10.0.0.1:1", "0.0.0.0:1", "[::]:1", "[fe80::1%eth0]:1", "[::ffff:10.0.0.1]:1"}},
		{Addrs: a, Secret: "secret\n"},
		{Addrs: a, ConnectTimeout: time.Second, DialTimeout: time.Minute},
		{Addrs: a, TLS: &tls.Config{ServerName: "::1", MinVersion: tls.VersionTLS13}},
		{Addrs: a, TLS: &tls.Config{MinVersion: tls.VersionTLS13, MaxVersion: tls.VersionTLS13}},
		{Addrs: a, TLS: &tls.Config{ServerName: "a:1", InsecureSkipVerify: true}},
	} {
		start(t, o)
	}
}

func TestInvalidTLS(t *testing.T) {
	for text, config := range map[string]*tls.Config{
		`ServerName is "a:1", not a bare host`:             {ServerName: "a:1"},
		`ServerName is "a\n", not a bare host`:             {ServerName: "a\n"},
		`ServerName is "https://a:1", not a bare host`:     {ServerName: "https://a:1"},
		"MinVersion is TLS 1.2, but MaxVersion is TLS 1.1": {MaxVersion: tls.VersionTLS11},
		"MinVersion is TLS 1.3, but MaxVersion is TLS 1.2": {
			MinVersion: tls.VersionTLS13, MaxVersion: tls.VersionTLS12,
		},
	} {
		_, err := client.New(client.Options{Addrs: []string{"a:1"}, TLS: config})
		require.EqualError(t, err, "client: Options.TLS."+text)
	}
}

// The test finds the durations by reflection, so it also covers options added later.
func TestDurationsNeedAUnit(t *testing.T) {
	for field := range reflect.TypeFor[client.Options]().Fields() {
		if field.Type != reflect.TypeFor[time.Duration]() {
			continue
		}
		with := func(d time.Duration) client.Options {
			o := client.Options{Addrs: []string{"a:1"}, ReplyStall: time.Millisecond, DialTimeout: time.Millisecond}
			reflect.ValueOf(&o).Elem().FieldByIndex(field.Index).SetInt(int64(d))
			return o
		}

		for _, d := range []time.Duration{1, 30, time.Millisecond - 1} {
			_, err := client.New(with(d))
			require.ErrorContains(t, err, fmt.Sprintf("Options.%s is %v, not in 1ms..1h", field.Name, d)+missingUnit,
				"check in client/validate.go must cover %s", field.Name)
		}
		start(t, with(time.Millisecond))
		start(t, with(time.Hour))
	}
}

// A tiny wait stays valid because it can be the remainder of a budget.
func TestLeaseNeedsAUnit(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		for _, lease := range []time.Duration{1, 30, time.Millisecond - 1} {
			_, _, err := c.Acquire(background, "key", client.AcquireOptions{Lease: lease})
			require.ErrorContains(t, err, fmt.Sprintf("Lease is %v, not 1ms to 18h12m15s", lease)+missingUnit)
		}

		_, ok, err := c.Acquire(background, "key", client.AcquireOptions{Wait: 1, Lease: time.Millisecond})
		require.NoError(t, err)
		require.True(t, ok)
	})
}
