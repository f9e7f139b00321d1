package deploy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/stretchr/testify/require"
)

const (
	namespacePath = "/api/v1/namespaces/default"
	podsPath      = namespacePath + "/pods/"
)

// A pod holds the subset of Kubernetes Pod fields that node needs.
type pod struct {
	Metadata struct {
		Name, DeletionTimestamp string
		Labels                  map[string]string
	}
	Spec struct {
		SecurityContext struct{ RunAsUser int }
		Containers      []struct {
			Image, WorkingDir string
			Args              []string
			Env               []struct {
				Name, Value string
				ValueFrom   struct{ FieldRef struct{ FieldPath string } }
			}
			VolumeMounts []struct {
				Name, MountPath string
				ReadOnly        bool
			}
		}
		Volumes []volume
	}
	Status struct{ Phase string }
}

type volume struct {
	Name                  string
	PersistentVolumeClaim *struct{ ClaimName string }
	Secret                *struct{ SecretName string }
}

// A node stands in for the scheduler and a kubelet. It runs each pod's command under bwrap as PID 1, with no network
// and a read-only file system containing only the image's files and the pod's volumes.
type node struct {
	*controlPlane
	images     map[string]*image
	claims     string       // contains one subdirectory per PersistentVolumeClaim
	containers []*container // in the order they were started
}

type container struct {
	*process
	pod      string
	pid      int // PID of the pod's command, needed because bwrap does not forward signals
	stopping bool
}

// runUntil runs pods until done returns true.
func (n *node) runUntil(what string, done func() bool) {
	await(n.t, what, func() bool {
		var pods struct{ Items []*pod }
		require.NoError(n.t, json.Unmarshal(n.must(http.MethodGet, podsPath, ""), &pods))
		for _, p := range pods.Items {
			n.sync(p)
		}
		return done()
	})
}

// sync starts or stops a pod's command and reports the pod's phase to the API server.
func (n *node) sync(p *pod) {
	name := p.Metadata.Name
	switch p.Status.Phase {
	case "Pending":
		n.must(http.MethodPost, podsPath+name+"/binding",
			fmt.Sprintf(`{"metadata": {"name": %q}, "target": {"name": "node"}}`, name))
		n.setPhase(name, "Running")
		n.startContainer(p)
	case "Running":
		c := n.find(name)[0]
		switch status, exited := c.status(); {
		case exited && status == 0:
			n.setPhase(name, "Succeeded")
		case exited:
			n.setPhase(name, "Failed")
		case p.Metadata.DeletionTimestamp != "" && !c.stopping:
			c.stopping = true
			command, err := os.FindProcess(c.pid)
			require.NoError(n.t, err)
			require.NoError(n.t, command.Signal(syscall.SIGTERM))
		}
	}
}

func (n *node) setPhase(pod, phase string) {
	n.must(http.MethodPatch, podsPath+pod+"/status", fmt.Sprintf(`{"status": {"phase": %q}}`, phase))
}

// find returns the containers of the pods whose names start with prefix.
func (n *node) find(prefix string) []*container {
	other := func(c *container) bool { return !strings.HasPrefix(c.pod, prefix) }
	return slices.DeleteFunc(slices.Clone(n.containers), other)
}

func (n *node) startContainer(p *pod) {
	require.Len(n.t, p.Spec.Containers, 1)
	spec := p.Spec.Containers[0]
	require.Contains(n.t, n.images, spec.Image)

	sandbox := []string{"--unshare-all", "--as-pid-1", "--die-with-parent", "--info-fd", "3",
		"--uid", fmt.Sprint(p.Spec.SecurityContext.RunAsUser), "--chdir", cmp.Or(spec.WorkingDir, "/")}
	cmd := exec.Command("bwrap", slices.Concat(sandbox, n.mounts(p), n.images[spec.Image].entrypoint)...)
	cmd.Env = []string{"HOME=/", "GOMAXPROCS=1"} // the pods share one machine
	cmd.Env = append(cmd.Env, n.images[spec.Image].env...)
	var references []string
	for _, v := range spec.Env {
		if label, ok := strings.CutPrefix(v.ValueFrom.FieldRef.FieldPath, "metadata.labels"); ok {
			v.Value = p.Metadata.Labels[strings.Trim(label, "[']")]
		}
		cmd.Env = append(cmd.Env, v.Name+"="+v.Value)
		references = append(references, "$("+v.Name+")", v.Value)
	}
	for _, arg := range spec.Args {
		cmd.Args = append(cmd.Args, strings.NewReplacer(references...).Replace(arg))
	}

	r, w, err := os.Pipe()
	require.NoError(n.t, err)
	defer r.Close()
	cmd.ExtraFiles = []*os.File{w}
	started := start(n.t, p.Metadata.Name, cmd)
	w.Close()
	var info struct {
		PID int `json:"child-pid"`
	}
	require.NoError(n.t, json.NewDecoder(r).Decode(&info))
	n.containers = append(n.containers, &container{process: started, pod: p.Metadata.Name, pid: info.PID})
}

// mounts returns the bwrap flags that set up a pod's file system.
func (n *node) mounts(p *pod) []string {
	spec := p.Spec.Containers[0]
	flags := []string{"--proc", "/proc", "--dev", "/dev"}
	for path, file := range n.images[spec.Image].files {
		flags = append(flags, "--ro-bind", file, path)
	}
	for _, m := range spec.VolumeMounts {
		bind := "--bind"
		if m.ReadOnly {
			bind = "--ro-bind"
		}
		i := slices.IndexFunc(p.Spec.Volumes, func(v volume) bool { return v.Name == m.Name })
		flags = append(flags, bind, n.directory(p.Spec.Volumes[i]), m.MountPath)
	}
	return append(flags, "--remount-ro", "/")
}

// directory returns a directory with the contents of a volume.
func (n *node) directory(v volume) string {
	if claim := v.PersistentVolumeClaim; claim != nil {
		n.must(http.MethodGet, namespacePath+"/persistentvolumeclaims/"+claim.ClaimName, "")
		dir := filepath.Join(n.claims, claim.ClaimName)
		require.NoError(n.t, os.MkdirAll(dir, 0o700))
		return dir
	}

	require.NotNil(n.t, v.Secret, "volume %s is of an unsupported kind", v.Name)
	reply := n.must(http.MethodGet, namespacePath+"/secrets/"+v.Secret.SecretName, "")
	var secret struct{ Data map[string][]byte }
	require.NoError(n.t, json.Unmarshal(reply, &secret))
	dir := n.t.TempDir()
	for name, data := range secret.Data {
		require.NoError(n.t, os.WriteFile(filepath.Join(dir, name), data, 0o400))
	}
	return dir
}
