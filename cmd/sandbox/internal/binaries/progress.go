package binaries

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"time"
)

const reportEvery = 15 * time.Second

// progress parses the output of `go build -v`, which prints one line per compiled package. It periodically reports the count, and keeps
// the end of all other output for error messages.
type progress struct {
	tail
	what     string
	of       int // packages to compile; 0 if unknown
	narrate  io.Writer
	now      func() time.Time
	compiled int
	said     time.Time
	rest     []byte
}

// Write never fails.
func (p *progress) Write(data []byte) (int, error) {
	p.rest = append(p.rest, data...)
	for {
		line, rest, whole := bytes.Cut(p.rest, []byte("\n"))
		if !whole {
			return len(data), nil
		}
		p.rest = rest
		if len(line) == 0 || bytes.ContainsAny(line, " \t:") {
			_, _ = p.tail.Write(append(slices.Clip(line), '\n'))
			continue
		}
		p.compiled++
		p.say()
	}
}

// say prints the package count at most once per progressReportInterval.
func (p *progress) say() {
	now := p.now()
	if p.of == 0 || now.Sub(p.said) < reportEvery {
		return
	}
	p.said = now
	fmt.Fprintf(p.narrate, "sandbox: building %s: %d of %d packages\n", p.what, min(p.compiled, p.of), p.of)
}

// String returns the end of the output, without the package names.
func (p *progress) String() string {
	return strings.TrimSpace(string(p.kept) + string(p.rest))
}

// toCompile counts the packages of a build that are not in Go's build cache. It returns 0 on failure, because the build itself reports
// the error.
func toCompile(ctx context.Context, build *exec.Cmd) int {
	args := []string{"list", "-deps", "-f", "{{.Stale}}"}
	for i, arg := range build.Args {
		switch {
		case strings.HasPrefix(arg, "-gcflags="):
			args = append(args, arg)
		case arg == "-tags":
			args = append(args, arg, build.Args[i+1])
		}
	}
	cmd := exec.CommandContext(ctx, build.Args[0], append(args, build.Args[len(build.Args)-1])...)
	cmd.Dir, cmd.Env = build.Dir, build.Env
	out, err := cmd.Output()
	if err != nil {
		return 0
	}
	return strings.Count(string(out), "true")
}
