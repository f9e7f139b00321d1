package deploy

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// waitTimeout limits each wait. It is generous enough for an overloaded machine.
const waitTimeout = 5 * time.Minute

// A controlPlane runs etcd, kube-apiserver and kube-controller-manager on loopback until the test ends.
type controlPlane struct {
	t      *testing.T
	dir    string // working directory of the servers
	url    string
	token  string
	client http.Client
}

const kubeconfig = `
current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
clusters: [{name: test, cluster: {server: %q, certificate-authority: apiserver.crt}}]
users: [{name: test, user: {token: %q}}]
`

func startControlPlane(t *testing.T) *controlPlane {
	ports := freePorts(t, 3)
	etcd, peer := "http://127.0.0.1:"+ports[0], "http://127.0.0.1:"+ports[1]
	c := &controlPlane{t: t, dir: t.TempDir(), url: "https://127.0.0.1:" + ports[2], token: rand.Text()}
	c.client.Timeout = waitTimeout
	// Skip verification, because the API server's self-signed certificate does not exist yet.
	c.client.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}

	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	for name, text := range map[string][]byte{
		"key":        pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}),
		"tokens":     []byte(c.token + ",test,test,system:masters\n"),
		"kubeconfig": fmt.Appendf(nil, kubeconfig, c.url, c.token),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(c.dir, name), text, 0o600))
	}

	c.serve("etcd", "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd, "--listen-peer-urls="+peer)
	c.serve("kube-apiserver", "--etcd-servers="+etcd, "--bind-address=127.0.0.1", "--secure-port="+ports[2],
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/24",
		"--cert-dir=.", "--token-auth-file=tokens", "--authorization-mode=RBAC", "--service-account-issuer="+c.url,
		"--service-account-key-file=key", "--service-account-signing-key-file=key")
	await(t, "the API server", func() bool { return c.has("/readyz") })
	c.serve("kube-controller-manager", "--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false",
		"--controllers=job,deployment,replicaset,serviceaccount")
	await(t, "the controllers", func() bool { return c.has(namespacePath + "/serviceaccounts/default") })
	return c
}

func freePorts(t *testing.T, n int) (ports []string) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer l.Close()
		ports = append(ports, fmt.Sprint(l.Addr().(*net.TCPAddr).Port))
	}
	return ports
}

// serve starts a server under bwrap, which stops it even if the test is killed.
func (c *controlPlane) serve(name string, args ...string) {
	cmd := exec.Command("bwrap", append([]string{"--die-with-parent", "--dev-bind", "/", "/", name}, args...)...)
	cmd.Dir = c.dir
	start(c.t, name, cmd)
}

// kubectl runs kubectl from the repository root. API server warnings fail the test.
func (c *controlPlane) kubectl(args ...string) string {
	cmd := exec.Command("kubectl", append([]string{"--warnings-as-errors"}, args...)...)
	cmd.Dir = root
	cmd.Env = []string{"HOME=" + c.dir, "KUBECONFIG=" + filepath.Join(c.dir, "kubeconfig")}
	return output(c.t, cmd)
}

// request sends JSON to the API server and returns the reply. It is much faster than kubectl.
func (c *controlPlane) request(method, path, body string) ([]byte, error) {
	request, err := http.NewRequest(method, c.url+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := c.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	if response.StatusCode >= 300 {
		err = fmt.Errorf("%s %s: %s", method, path, reply)
	}
	return reply, err
}

// must is like request, but fails the test on error.
func (c *controlPlane) must(method, path, body string) []byte {
	reply, err := c.request(method, path, body)
	require.NoError(c.t, err)
	return reply
}

func (c *controlPlane) has(path string) bool {
	_, err := c.request(http.MethodGet, path, "")
	return err == nil
}

// await polls until done returns true. Unlike require.Eventually, it runs done on the test's goroutine, so done may
// fail the test.
func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	t.Log("waiting for", what)
	for began := time.Now(); !done(); time.Sleep(100 * time.Millisecond) {
		require.Less(t, time.Since(began), waitTimeout, "waiting for %s", what)
	}
}

// output runs cmd and returns its standard output. It fails the test if cmd fails.
func output(t *testing.T, cmd *exec.Cmd) string {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	require.NoError(t, err, "%v\n%s%s", cmd, stdout, &stderr)
	return string(stdout)
}

// A process is a background command that is killed when the test ends.
type process struct {
	cmd     *exec.Cmd
	logFile string
	exited  chan struct{}
}

// start runs cmd in the background. If the test fails, it logs the tail of cmd's output.
func start(t *testing.T, name string, cmd *exec.Cmd) *process {
	p := &process{cmd: cmd, logFile: filepath.Join(t.TempDir(), "log"), exited: make(chan struct{})}
	log, err := os.Create(p.logFile)
	require.NoError(t, err)
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	require.NoError(t, cmd.Start())
	go func() {
		_ = cmd.Wait() // the status method reports the exit code
		close(p.exited)
	}()

	t.Cleanup(func() {
		_ = cmd.Process.Kill() // the process may have exited already
		<-p.exited
		if text := readSoFar(p.logFile); t.Failed() {
			t.Logf("%s:\n%s", name, text[max(0, len(text)-1500):])
		}
	})
	return p
}

// status returns the exit status, if the process has exited.
func (p *process) status() (status int, exited bool) {
	select {
	case <-p.exited:
		return p.cmd.ProcessState.ExitCode(), true
	default:
		return 0, false
	}
}

// readSoFar returns a file's current contents, or "" if it does not exist yet.
func readSoFar(file string) string {
	text, _ := os.ReadFile(file)
	return string(text)
}
