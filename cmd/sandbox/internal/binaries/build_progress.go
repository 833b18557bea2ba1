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

const progressReportInterval = 15 * time.Second

// progressWriter parses the output of `go build -v`, which prints one line per compiled package. It periodically reports the count, and
// keeps the end of all other output for error messages.
type progressWriter struct {
	tailBuffer
	label       string
	total       int // packages to compile; 0 if unknown
	out         io.Writer
	now         func() time.Time
	compiled    int
	lastReport  time.Time
	partialLine []byte
}

// Write never fails.
func (p *progressWriter) Write(data []byte) (int, error) {
	p.partialLine = append(p.partialLine, data...)
	for {
		line, rest, complete := bytes.Cut(p.partialLine, []byte("\n"))
		if !complete {
			return len(data), nil
		}
		p.partialLine = rest
		if len(line) == 0 || bytes.ContainsAny(line, " \t:") {
			_, _ = p.tailBuffer.Write(append(slices.Clip(line), '\n'))
			continue
		}
		p.compiled++
		p.reportProgress()
	}
}

// reportProgress prints the package count at most once per progressReportInterval.
func (p *progressWriter) reportProgress() {
	now := p.now()
	if p.total == 0 || now.Sub(p.lastReport) < progressReportInterval {
		return
	}
	p.lastReport = now
	fmt.Fprintf(p.out, "sandbox: building %s: %d of %d packages\n", p.label, min(p.compiled, p.total), p.total)
}

// String returns the end of the output, without the package names.
func (p *progressWriter) String() string {
	return strings.TrimSpace(string(p.data) + string(p.partialLine))
}

// countStalePackages counts the packages of a build that are not in Go's build cache. It returns 0 on failure, because the build itself
// reports the error.
func countStalePackages(ctx context.Context, build *exec.Cmd) int {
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
