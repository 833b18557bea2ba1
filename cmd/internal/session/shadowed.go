package session

import (
	"context"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions/kube"
)

// execFunc runs a command in a container.
type execFunc func(context.Context, kube.ExecRequest) (kube.ExecResult, error)

// unshadowed runs a command of a profile, and again without each flag that the client refuses because the container has a variable for it.
// Such a refusal comes before the client does anything. It also returns the flags that were left out.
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

// unshadowedClient takes those flags out of the client's command. What it prints goes to people, so a command that only reads tries first.
func unshadowedClient(ctx context.Context, exec execFunc, p kustomize.Profile, host string, request kube.ExecRequest) []string {
	argv, hook := request.Argv, p.Hooks.ClusterID
	if p.Shadowing == nil || hook == nil {
		return argv
	}
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	request.Argv = hook.Command(host, p.SeedPort)
	_, left, _ := unshadowed(ctx, exec, p.Shadowing, request) // the client itself will say what is wrong
	for _, flag := range left {
		argv, _ = p.Shadowing.Without(argv, flag)
	}
	return argv
}
