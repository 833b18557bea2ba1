package session

import (
	"context"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions/kube"
)

// execFunc runs a command in a container.
type execFunc func(context.Context, kube.ExecRequest) (kube.ExecResult, error)

// execDroppingShadowedFlags runs a profile's command, and retries without each flag that the client rejects because the container sets
// the matching environment variable. The client rejects such flags before doing anything. It also returns the dropped flags.
func execDroppingShadowedFlags(ctx context.Context, exec execFunc, s *profiles.EnvFlagConflict,
	request kube.ExecRequest,
) (kube.ExecResult, []string, error) {
	var dropped []string
	for {
		result, err := exec(ctx, request)
		if err != nil || result.ExitCode == 0 {
			return result, dropped, err
		}
		flag := s.ConflictingFlag(result.Stderr)
		shorter, possible := s.RemoveFlag(request.Argv, flag)
		if !possible {
			return result, dropped, nil
		}
		request.Argv, dropped = shorter, append(dropped, flag)
	}
}

// clientArgvWithoutShadowedFlags finds the shadowed flags with a read-only command first, because the client's output goes straight to
// the user.
func clientArgvWithoutShadowedFlags(ctx context.Context, exec execFunc, p profiles.Profile, host string, req kube.ExecRequest) []string {
	argv, hook := req.Argv, p.Hooks.ClusterID
	if p.EnvFlagConflict == nil || hook == nil {
		return argv
	}
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	req.Argv = hook.Command(host, p.SeedPort)
	_, dropped, _ := execDroppingShadowedFlags(ctx, exec, p.EnvFlagConflict, req) // the client itself reports any error
	for _, flag := range dropped {
		argv, _ = p.EnvFlagConflict.RemoveFlag(argv, flag)
	}
	return argv
}
