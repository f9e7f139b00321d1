// Package deploy validates this directory's manifests with kubeconform and runs them on a Kubernetes control plane.
package deploy

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/yannh/kubeconform/pkg/validator"
)

// schemaModule contains the Kubernetes schemas, which kubeconform would otherwise download from the web.
const schemaModule = "sigs.k8s.io/kubectl-validate@v0.0.4"

// writeSchemas writes one strict schema per object kind: unknown fields are errors.
func writeSchemas(t *testing.T, dir string) {
	output, err := exec.Command("go", "mod", "download", "-json", schemaModule).Output()
	require.NoError(t, err, string(output))
	var module struct{ Dir string }
	require.NoError(t, json.Unmarshal(output, &module))

	for group, file := range map[string]string{"core": "api/v1", "apps": "apis/apps/v1", "batch": "apis/batch/v1"} {
		text, err := os.ReadFile(filepath.Join(module.Dir, "pkg/openapiclient/builtins/1.30", file+".json"))
		require.NoError(t, err)
		var api struct {
			Components struct {
				Schemas map[string]map[string]any `json:"schemas"`
			} `json:"components"`
		}
		require.NoError(t, json.Unmarshal(text, &api))

		all := filepath.Join(dir, group+".json")
		for name, schema := range api.Components.Schemas {
			if schema["properties"] != nil {
				schema["additionalProperties"] = false
			}
			if kind, ok := strings.CutPrefix(name, "io.k8s.api."+group+".v1."); ok {
				write(t, filepath.Join(dir, "kind-"+strings.ToLower(kind)+".json"),
					map[string]string{"$ref": "file://" + all + "#/components/schemas/" + name})
			}
		}
		write(t, all, api)
	}
}

func write(t *testing.T, file string, schema any) {
	text, err := json.Marshal(schema)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(file, text, 0o600))
}

func TestManifests(t *testing.T) {
	dir := t.TempDir()
	writeSchemas(t, dir)
	kubeconform, err := validator.New([]string{dir + "/kind-{{.ResourceKind}}.json"}, validator.Opts{Strict: true})
	require.NoError(t, err)

	// problems returns one message per invalid object.
	problems := func(manifest string) (found []string) {
		for _, r := range kubeconform.Validate("", io.NopCloser(strings.NewReader(manifest))) {
			if r.Status != validator.Valid {
				found = append(found, r.Err.Error())
			}
		}
		return found
	}

	files, err := filepath.Glob("*.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		manifest := string(text)
		require.Empty(t, problems(manifest), file)

		for _, c := range []struct{ from, to, problem string }{
			{"automountServiceAccountToken:", "automountToken:", "additional properties 'automountToken' not allowed"},
			{"\n  name: ", "\n  name: 1 # ", "'/metadata/name': got number, want string"},
			{"kind: ", "kind: My", "could not find schema for My"},
		} {
			broken := strings.ReplaceAll(manifest, c.from, c.to)
			require.Contains(t, strings.Join(problems(broken), "\n"), c.problem, file)
		}
	}
}

// While a job is active, even one whose image cannot be pulled, its CronJob may start no other.
func TestEveryJobEndsWithinADay(t *testing.T) {
	text, err := os.ReadFile("sweep.yaml")
	require.NoError(t, err)
	deadlines := regexp.MustCompile(`(?m)^ {6}activeDeadlineSeconds: (\d+)`).FindAllSubmatch(text, -1)
	require.Len(t, deadlines, strings.Count(string(text), "kind: CronJob"))
	for _, m := range deadlines {
		deadline, err := time.ParseDuration(string(m[1]) + "s")
		require.NoError(t, err)
		require.Less(t, deadline, 24*time.Hour)
	}
}
