// Package module tests that the main module can be built, imported and vendored like any other Go module.
package module

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// sh runs a script in dir and returns its standard output.
func sh(t *testing.T, dir, script string) string {
	t.Helper()
	var stderr strings.Builder
	c := exec.Command("sh", "-ec", script)
	c.Dir, c.Stderr = dir, &stderr
	out, err := c.Output()
	require.NoError(t, err, "%s\n%s%s", script, out, &stderr)
	return string(out)
}

// checkOut copies the repository, minus git-ignored files, to the "ticketing" subdirectory of a new temporary
// directory. It returns the temporary directory.
func checkOut(t *testing.T) string {
	work := t.TempDir()
	repo := filepath.Join(work, "ticketing")
	require.NoError(t, os.CopyFS(repo, os.DirFS("../..")))
	sh(t, repo, "rm -rf .git && git init -q && git clean -qdfX && rm -rf .git")
	return work
}

func write(t *testing.T, name, text string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o777))
	require.NoError(t, os.WriteFile(name, []byte(text), 0o666))
}

func TestRootIsNotAPackage(t *testing.T) {
	names, err := filepath.Glob("../../*.go")
	require.NoError(t, err)
	require.Empty(t, names)
}

const usersTest = `package user

import (
	"testing"

	"ticketing/sim"
	"ticketing/sim/simtest"
)

func Test(t *testing.T) {
	for _, client := range []string{"core", "full", "./simguest"} {
		simtest.Run(t, simtest.Options{Spec: sim.Spec{Client: client, Ops: 16}, Seeds: 2})
	}
}
`

// depend is a script that creates a module depending on ../ticketing, as described in sim/README.md.
const depend = `
	go mod init user
	cp ../ticketing/go.sum .
	go mod edit -require=ticketing@v0.0.0 -replace=ticketing=../ticketing
`

func TestVendoring(t *testing.T) {
	for name, vendor := range map[string]string{
		"module":    "go mod vendor",
		"workspace": "go work init . && go work vendor",
	} {
		t.Run(name, func(t *testing.T) {
			user := filepath.Join(checkOut(t), "user")
			write(t, filepath.Join(user, "user_test.go"), usersTest)
			sh(t, user, depend+`
				mkdir simguest && cp ../ticketing/sim/example/main.go simguest/
				go mod edit -tool=ticketing/cmd/ticketsim && go mod tidy`)
			sh(t, user, vendor)

			// -trimpath lets both subtests share the build cache.
			printed := sh(t, user, `
				rm -r ../ticketing
				export GOFLAGS="$GOFLAGS -trimpath"
				go test -vet=off .
				go tool ticketsim sweep --client full --ops 16 --seeds 0..2`)
			require.Contains(t, printed, "2 seeds of mix, ")
		})
	}
}

// The README's line installs a tool that needs neither the clone nor a module, except to compile a client.
func TestInstalledTool(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	require.NoError(t, err)
	install := regexp.MustCompile("`(git clone URL .*?)`").FindSubmatch(readme)
	require.NotNil(t, install)

	origin := filepath.Join(checkOut(t), "ticketing")
	sh(t, origin, "git init -q; git add .; git -c user.name=a -c user.email=a@example.com commit -qm a")
	printed := sh(t, t.TempDir(), `export GOBIN="$PWD/bin" GOFLAGS="$GOFLAGS -trimpath"
		`+strings.Replace(string(install[1]), "URL", "'file://"+origin+"'", 1)+`
		rm -rf ticketing '`+origin+`' && mkdir empty && cd empty
		../bin/ticketsim sweep --seeds 0..20 --out results
		! ../bin/ticketsim sweep --client full 2>&1`)
	require.Contains(t, printed, "20 seeds of mix: passed")
	require.Contains(t, printed, "change to a clone of the repository")
}

func TestRequiresOnlyReleases(t *testing.T) {
	work := checkOut(t)
	require.NotRegexp(t, `(?m)^tool\b`, sh(t, work, "cat ticketing/go.mod"), "tools belong in .ci/go.mod")

	user := filepath.Join(work, "user")
	write(t, filepath.Join(user, "user.go"), "package user\n\nimport _ \"ticketing/client\"\n")
	for line := range strings.Lines(sh(t, user, depend+"go mod tidy && go mod graph")) {
		required, ok := strings.CutPrefix(line, "ticketing@v0.0.0 ")
		if ok && !strings.HasPrefix(required, "golang.org/x/exp@") { // x/exp has no tagged releases.
			require.Regexp(t, `@[^-]+$`, required)
		}
	}
}

func TestEmbedsNoSourceAndNoOutput(t *testing.T) {
	repo := filepath.Join(checkOut(t), "ticketing")
	embedded := sh(t, repo, `
		find . -type d | while read -r dir; do echo output >"$dir/a.out"; done
		go list -deps -f '{{if .Module}}{{if .Module.Main}}{{join .EmbedFiles "\n"}}{{end}}{{end}}' ./cmd/ticketsim`)
	require.Contains(t, embedded, "run.js")
	require.NotRegexp(t, `(?m)\.(go|out)$`, embedded)
}

// Compiling the same source with different flags yields different build hashes. The report must accept both.
func TestTwoCompilationsGiveOneReport(t *testing.T) {
	work := t.TempDir()
	printed := sh(t, "../..", "work='"+work+"'"+`
		go build -o "$work/a" ./cmd/ticketsim
		go build -o "$work/b" -ldflags=-s ./cmd/ticketsim
		cd "$work"
		./a sweep --seeds 0..40 --shard 0/2 --out findings/shard-0 >/dev/null
		./b sweep --seeds 0..40 --shard 1/2 --out findings/shard-1 >/dev/null
		./a report findings`)
	require.Equal(t, 2, strings.Count(printed, " seeds of mix in findings/shard-"), printed)
}
