package kubelet

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/cmd/sandbox/internal/cockroach"
	"quorate.dev/quorate/cmd/sandbox/internal/database"
	"quorate.dev/quorate/cmd/sandbox/internal/security"
)

// node returns the server TLS configuration of the pod's database. It returns nil if the pod runs no database or an insecure one.
func (s *session) node(pod *corev1.Pod) (*tls.Config, error) {
	invocation, isDatabase := database.FindInvocation(pod, "", "")
	if !isDatabase || invocation.CertsDir == "" {
		return nil, nil
	}
	files, err := s.files(pod, invocation.Container, invocation.CertsDir)
	if err != nil {
		return nil, err
	}
	return s.player.processes.use(pod, files, false).Node()
}

// files returns the files that a container has in dir.
func (s *session) files(pod *corev1.Pod, container, dir string) (security.Files, error) {
	i := slices.IndexFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == container })
	if i < 0 {
		return security.Files{}, fmt.Errorf("container not found (%q)", container)
	}
	copied := security.Copied(pod, &pod.Spec.Containers[i], dir)
	return security.Mounted(pod, &pod.Spec.Containers[i], dir, func(name string) *corev1.Secret {
		return s.player.processes.bring(pod, name, s.secret(pod.Namespace, name), copied)
	})
}

// secret returns a Secret from the cache, or nil if it does not exist.
func (s *session) secret(namespace, name string) *corev1.Secret {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.secrets == nil {
		return nil
	}
	secret, err := s.secrets.Secrets(namespace).Get(name)
	if err != nil {
		return nil
	}
	return secret
}

// meet returns a function that connects a client in the given container to a database node, using the certificates of both pods.
func (p *Player) meet(from *corev1.Pod, in *session, container string) func(cockroach.Credentials, string, *database.Member) error {
	return func(with cockroach.Credentials, host string, to *database.Member) error {
		other := p.sessions[to.Cluster]
		if other == nil {
			return errors.New("no such cluster")
		}
		target, err := other.pod(to.Namespace, to.Pod)
		if err != nil {
			return fmt.Errorf("dial %s: %w", host, err)
		}
		server, err := other.node(target)
		switch {
		case err != nil:
			return err
		case server == nil && with.Dir == "":
			return nil
		case server == nil:
			return errors.New("server closed the connection.\nIs this a CockroachDB node?\nThe node runs without certificates: use " +
				"--insecure")
		case with.Dir == "":
			return errors.New("node is running secure mode, SSL connection required\nSQLSTATE: 08P01")
		}
		files, err := in.files(from, container, with.Dir)
		if err != nil {
			return err
		}
		client, err := files.Client(with.User)
		if err != nil {
			return err
		}
		if host == "" || strings.HasPrefix(host, "127.") {
			host = "localhost"
		}
		return security.Meet(client, server, host)
	}
}

// unfit returns an error if the pod's database has invalid flags or certificates, or a missing Secret. The last case also sets
// mountPending.
func (s *session) unfit(pod *corev1.Pod) (unmounted bool, why error) {
	if invocation, _ := database.FindInvocation(pod, "", ""); invocation.Validate() != nil {
		return false, invocation.Validate()
	}
	_, err := s.node(pod)
	_, unmounted = errors.AsType[security.MissingSecret](err)
	return unmounted, err
}
