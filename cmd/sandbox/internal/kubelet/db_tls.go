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

// databaseTLSConfig returns the server TLS configuration of the pod's database. It returns nil if the pod runs no database or an insecure
// one.
func (s *clusterSession) databaseTLSConfig(pod *corev1.Pod) (*tls.Config, error) {
	invocation, isDatabase := database.FindStartCommand(pod, "", "")
	if !isDatabase || invocation.CertsDir == "" {
		return nil, nil
	}
	files, err := s.mountedFiles(pod, invocation.Container, invocation.CertsDir)
	if err != nil {
		return nil, err
	}
	return s.simulator.processes.loadCertificates(pod, files, false).NodeTLSConfig()
}

// mountedFiles returns the files that a container has in dir.
func (s *clusterSession) mountedFiles(pod *corev1.Pod, container, dir string) (security.MountedFiles, error) {
	i := slices.IndexFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == container })
	if i < 0 {
		return security.MountedFiles{}, fmt.Errorf("container not found (%q)", container)
	}
	copied := security.IsCopiedByInitContainer(pod, &pod.Spec.Containers[i], dir)
	return security.ReadMountedFiles(pod, &pod.Spec.Containers[i], dir, func(name string) *corev1.Secret {
		return s.simulator.processes.mountSecret(pod, name, s.getSecret(pod.Namespace, name), copied)
	})
}

// getSecret returns a Secret from the cache, or nil if it does not exist.
func (s *clusterSession) getSecret(namespace, name string) *corev1.Secret {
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

// newTLSHandshakeFunc returns a function that connects a client in the given container to a database node, using the certificates of both
// pods.
func (sim *Simulator) newTLSHandshakeFunc(from *corev1.Pod, source *clusterSession, container string) func(cockroach.Credentials,
	string, *database.Member) error {
	return func(credentials cockroach.Credentials, host string, to *database.Member) error {
		destination := sim.sessions[to.Cluster]
		if destination == nil {
			return errors.New("no such cluster")
		}
		target, err := destination.getPod(to.Namespace, to.Pod)
		if err != nil {
			return fmt.Errorf("dial %s: %w", host, err)
		}
		server, err := destination.databaseTLSConfig(target)
		switch {
		case err != nil:
			return err
		case server == nil && credentials.CertsDir == "":
			return nil
		case server == nil:
			return errors.New("server closed the connection.\nIs this a CockroachDB node?\nThe node runs without certificates: use " +
				"--insecure")
		case credentials.CertsDir == "":
			return errors.New("node is running secure mode, SSL connection required\nSQLSTATE: 08P01")
		}
		files, err := source.mountedFiles(from, container, credentials.CertsDir)
		if err != nil {
			return err
		}
		client, err := files.ClientTLSConfig(credentials.User)
		if err != nil {
			return err
		}
		if host == "" || strings.HasPrefix(host, "127.") {
			host = "localhost"
		}
		return security.Handshake(client, server, host)
	}
}

// checkDatabaseCanStart returns an error if the pod's database has invalid flags or certificates, or a missing Secret. The last case also
// sets mountPending.
func (s *clusterSession) checkDatabaseCanStart(pod *corev1.Pod) (mountPending bool, startErr error) {
	if invocation, _ := database.FindStartCommand(pod, "", ""); invocation.Validate() != nil {
		return false, invocation.Validate()
	}
	_, err := s.databaseTLSConfig(pod)
	_, mountPending = errors.AsType[security.MissingSecretError](err)
	return mountPending, err
}
