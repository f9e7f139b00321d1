package deploy

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const root = "../.."

// seeds gives each of the eight shards about 4,000 seeds, so shard 0 writes a checkpoint while most of its work still
// remains.
const seeds = "--seeds=4000..36864"

// TestCluster runs the manifests on a real control plane. ".ci/selftest cluster" installs the required programs.
func TestCluster(t *testing.T) {
	for _, program := range []string{"kube-apiserver", "kube-controller-manager", "kubectl", "etcd", "bwrap"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("run .ci/selftest cluster, which installs a control plane:", err)
		}
	}
	output(t, exec.Command("bwrap", "--unshare-all", "--ro-bind", "/", "/", "true")) // some systems forbid namespaces

	n := &node{images: buildImages(t), claims: t.TempDir(), controlPlane: startControlPlane(t)}
	n.kubectl("label", "namespace", "default",
		"pod-security.kubernetes.io/enforce=restricted", "pod-security.kubernetes.io/warn=restricted")
	n.kubectl("apply", "--dry-run=server", "-f", ".ci/deploy")
	checkTicketd(n)

	n.kubectl("apply", "-f", ".ci/deploy/sweep.yaml")
	n.setFlag("sweep", seeds)
	checkEviction(t, n)
	checkReport(t, n)
	checkFailedShard(t, n)
	checkFullClient(n)
}

// checkFullClient sweeps the full client, which is precompiled into the image.
func checkFullClient(n *node) {
	for _, flag := range []string{"--client=full", "--seeds=0..8", "--out=/findings/full-$(JOB_COMPLETION_INDEX)"} {
		n.setFlag("sweep", flag)
	}
	n.kubectl("create", "job", "--from=cronjob/sweep", "full")
	require.Equal(n.t, "0-7", n.finish("full").CompletedIndexes)
}

func checkTicketd(n *node) {
	n.kubectl("create", "secret", "generic", "ticketd-secret", "--from-literal=secret=test")
	n.kubectl("apply", "-f", ".ci/deploy/ticketd.yaml")
	n.runUntil("ticketd", func() bool {
		found := n.find("ticketd-")
		require.LessOrEqual(n.t, len(found), 1, "ticketd exited")
		return len(found) == 1 && strings.Contains(readSoFar(found[0].logFile), "node 2 listening")
	})
}

// checkEviction evicts a pod in the middle of its shard. The job must replace it and complete.
func checkEviction(t *testing.T, n *node) {
	n.kubectl("create", "job", "--from=cronjob/sweep", "first")
	n.runUntil("a checkpoint of shard 0", func() bool {
		require.Zero(t, n.job("first").Failed)
		return strings.Contains(readSoFar(filepath.Join(n.claims, "findings/shard-0/sweeps/1.json")), `"pass":`)
	})
	evicted := n.find("first-0-")[0]
	n.must(http.MethodPost, podsPath+evicted.pod+"/eviction",
		fmt.Sprintf(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`, evicted.pod))

	require.Equal(t, "0-7", n.finish("first").CompletedIndexes)
	status, _ := evicted.status()
	require.Equal(t, 143, status)
	require.Len(t, n.find("first-"), 9)
	require.Contains(t, readSoFar(n.find("first-0-")[1].logFile), "continuing an unfinished sweep")
}

// checkReport compares the merged shards with a single-machine sweep to verify that every seed ran exactly once.
func checkReport(t *testing.T, n *node) {
	n.kubectl("create", "job", "--from=cronjob/sweep-report", "report")
	require.Equal(t, 1, n.finish("report").Succeeded)
	findings := filepath.Join(n.claims, "findings")
	require.FileExists(t, filepath.Join(findings, "report.html"))

	ticketsim := n.images["ticketing/ticketsim:dev"].files["/ticketsim"]
	alone := output(t, exec.Command(ticketsim, "sweep", "--json", seeds))
	require.JSONEq(t, alone, output(t, exec.Command(ticketsim, "report", "--json", findings)))
	var result struct{ Hash string }
	require.NoError(t, json.Unmarshal([]byte(alone), &result))
	require.NotEmpty(t, result.Hash)
	require.Contains(t, readSoFar(n.find("report-")[0].logFile), result.Hash)
	t.Log("the cluster and one machine have the hash", result.Hash)
}

// checkFailedShard breaks one shard. It must not be retried or stop the others, and the report must fail.
func checkFailedShard(t *testing.T, n *node) {
	// Prevent the shard from taking its lock, but leave the first job's results in place.
	lock := filepath.Join(n.claims, "findings/shard-3/lock")
	require.NoError(t, os.Remove(lock))
	require.NoError(t, os.Mkdir(lock, 0o755))

	n.kubectl("create", "job", "--from=cronjob/sweep", "second")
	require.Equal(t, "0-2,4-7", n.finish("second").CompletedIndexes)
	require.Len(t, n.find("second-"), 8)

	n.kubectl("create", "job", "--from=cronjob/sweep-report", "incomplete")
	require.Equal(t, 1, n.finish("incomplete").Failed)
	require.Contains(t, readSoFar(n.find("incomplete-")[0].logFile), "no results for shard 3/8")
	require.Contains(t, readSoFar(n.find("incomplete-")[0].logFile), "remove the older findings/shard-3\n")
}

// setFlag passes a flag of the form --name=value to a cron job's container. It replaces any earlier value, because
// ticketsim rejects repeated flags.
func (c *controlPlane) setFlag(cronJob, flag string) {
	const query = "--output=jsonpath={.spec.jobTemplate.spec.template.spec.containers[0].args}"
	var args []string
	require.NoError(c.t, json.Unmarshal([]byte(c.kubectl("get", "cronjob", cronJob, query)), &args))

	name, _, _ := strings.Cut(flag, "=")
	args = slices.DeleteFunc(args, func(arg string) bool { return strings.HasPrefix(arg, name+"=") })
	value, err := json.Marshal(append(args, flag))
	require.NoError(c.t, err)

	const path = "/spec/jobTemplate/spec/template/spec/containers/0/args"
	c.kubectl("patch", "cronjob", cronJob, "--type=json",
		fmt.Sprintf(`--patch=[{"op": "replace", "path": %q, "value": %s}]`, path, value))
}

type jobStatus struct {
	Succeeded, Failed int
	CompletedIndexes  string
	Conditions        []struct{ Type string }
}

func (c *controlPlane) job(name string) jobStatus {
	reply := c.must(http.MethodGet, "/apis/batch/v1/namespaces/default/jobs/"+name, "")
	var job struct{ Status jobStatus }
	require.NoError(c.t, json.Unmarshal(reply, &job))
	return job.Status
}

// finish runs pods until a job has completed or failed.
func (n *node) finish(job string) jobStatus {
	n.runUntil("job "+job, func() bool {
		for _, c := range n.job(job).Conditions {
			if c.Type == "Complete" || c.Type == "Failed" {
				return true
			}
		}
		return false
	})
	return n.job(job)
}
