package session

import (
	"context"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions/kube"
)

// execFunc runs a command in a container.
type execFunc func(context.Context, kube.ExecRequest) (kube.ExecResult, error)

// unshadowed runs a profile's command, and retries without each flag that the client rejects because the container sets the matching
// environment variable. The client rejects such flags before doing anything. It also returns the dropped flags.
func unshadowed(ctx context.Context, exec execFunc, s *kustomize.Shadowing, request kube.ExecRequest) (kube.ExecResult, []string, error) {
	var left []string
	for {
		result, err := exec(ctx, request)
		if err != nil || result.ExitCode == 0 {
			return result, left, err
		}
		flag := s.Flag(result.Stderr)
		shorter, possible := s.Without(request.Argv, flag)
		if !possible {
			return result, left, nil
		}
		request.Argv, left = shorter, append(left, flag)
	}
}

// unshadowedClient finds the shadowed flags with a read-only command first, because the client's output goes straight to the user.
func unshadowedClient(ctx context.Context, exec execFunc, p kustomize.Profile, host string, request kube.ExecRequest) []string {
	argv, hook := request.Argv, p.Hooks.ClusterID
	if p.Shadowing == nil || hook == nil {
		return argv
	}
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	request.Argv = hook.Command(host, p.SeedPort)
	_, left, _ := unshadowed(ctx, exec, p.Shadowing, request) // the client itself reports any error
	for _, flag := range left {
		argv, _ = p.Shadowing.Without(argv, flag)
	}
	return argv
}
