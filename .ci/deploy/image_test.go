package deploy

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// An image is a stage of the Containerfile.
type image struct {
	files      map[string]string // maps paths in the image to paths on the host
	entrypoint []string
	env        []string
}

// buildImages runs the Containerfile's commands in a copy of the repository. It returns the images, keyed by the names
// the manifests use.
func buildImages(t *testing.T) map[string]*image {
	text, err := os.ReadFile(root + "/.ci/deploy/Containerfile")
	require.NoError(t, err)
	src, out := t.TempDir(), t.TempDir()
	require.NoError(t, os.CopyFS(src, os.DirFS(root)))

	images := map[string]*image{}
	var stage *image
	for line := range strings.Lines(strings.NewReplacer("\\\n", "", "/out/", out+"/").Replace(string(text))) {
		instruction, rest, _ := strings.Cut(line, " ")
		switch words := strings.Fields(rest); instruction {
		case "FROM":
			stage = &image{files: map[string]string{}}
			images["ticketing/"+words[2]+":dev"] = stage
		case "RUN":
			cmd := exec.Command("sh", "-c", rest)
			cmd.Dir = src
			output(t, cmd)
		case "COPY":
			if words[0] == "--from=build" {
				stage.files[words[2]] = filepath.Clean(words[1])
			}
		case "ENV":
			stage.env = append(stage.env, words...)
		case "ENTRYPOINT":
			require.NoError(t, json.Unmarshal([]byte(rest), &stage.entrypoint))
		}
	}
	return images
}
