package kube

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/internal/redact"
	"quorate.dev/quorate/internal/yamlnode"
)

// loadKubeconfig reads a kubeconfig or a list of them, or the default ones if the path is empty. source names the files, for messages.
func loadKubeconfig(path string) (config *clientcmdapi.Config, source string, err error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = path
	if list := filepath.SplitList(path); len(missingFiles([]string{path})) > 0 && len(missingFiles(list)) < len(list) {
		if missing := missingFiles(list); len(missing) > 0 && !mayHoldCredential(path, list) { // client-go would skip them
			return nil, path, fmt.Errorf("cannot read kubeconfig: file not found: %s", strings.Join(missing, ", "))
		}
		rules.ExplicitPath, rules.Precedence = "", list
	}
	rules.MigrationRules = nil // migration would write files
	rules.WarnIfAllMissing = false
	files := rules.GetLoadingPrecedence()
	source = strings.Join(files, ", ")
	config, err = loadWithAliasLimit(rules)
	if mayHoldCredential(cmp.Or(path, os.Getenv(clientcmd.RecommendedConfigPathEnvVar)), files) {
		if source = redact.NotShown; err != nil || len(config.Contexts) == 0 {
			return nil, source, kubeconfigTextError(path)
		}
	}
	if err != nil {
		reason, _, _ := strings.Cut(err.Error(), " in list: ") // client-go prints a list with a duplicate name, including its credentials
		return nil, source, fmt.Errorf("cannot read kubeconfig %s: %w", source, withKubeconfigHint(errors.New(reason), files))
	}
	if missing := missingFiles(files); len(config.Contexts) == 0 && len(missing) > 0 {
		return nil, source, fmt.Errorf("cannot read kubeconfig: file not found: %s", strings.Join(missing, ", "))
	}
	return config, source, nil
}

// mayHoldCredential reports whether a value that should name the files may be a kubeconfig's text or another credential instead.
func mayHoldCredential(value string, files []string) bool {
	missing := slices.DeleteFunc(slices.Clone(files), func(file string) bool {
		_, err := os.Stat(file)
		return err == nil
	})
	return len(missing) > 0 && (strings.ContainsAny(strings.TrimSpace(value), "\n{") || redact.MayBeCredential(value) ||
		redact.PasswordIn(value)+redact.TokenInURL(value) != "" && len(missing) == len(files) ||
		slices.ContainsFunc(missing, redact.MayBeCredential))
}

func kubeconfigTextError(path string) error {
	what := "the kubeconfig setting"
	if path == "" {
		what = clientcmd.RecommendedConfigPathEnvVar
	}
	return fmt.Errorf("cannot read kubeconfig: %s must be the path of a file, but appears to be its content or a credential (not "+
		"shown). Write the kubeconfig to a file, decoded if it is base64, and pass that path", what)
}

func loadWithAliasLimit(rules *clientcmd.ClientConfigLoadingRules) (*clientcmdapi.Config, error) {
	files := rules.GetLoadingPrecedence()
	for _, file := range files {
		switch info, err := os.Stat(file); {
		case err != nil: // the loader reports it
		case info.Mode().IsRegular():
			data, _ := os.ReadFile(file)
			if err := yamlnode.Check(data); err != nil {
				return nil, fmt.Errorf("%s: %w", file, err)
			}
		case info.Mode().Type() == fs.ModeNamedPipe && len(files) == 1: // it cannot be read twice
			data, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			return parseKubeconfig(data)
		}
	}
	return rules.Load()
}

func parseKubeconfig(data []byte) (*clientcmdapi.Config, error) {
	if err := yamlnode.Check(data); err != nil {
		return nil, err
	}
	return clientcmd.Load(data)
}

// withoutURLCredentials replaces an error that quotes a URL with credentials. An invalid URL cannot be redacted reliably.
func withoutURLCredentials(err error, cluster *clientcmdapi.Cluster) error {
	if err == nil || cluster == nil {
		return err
	}
	for _, field := range [][3]string{{"proxy-url", cluster.ProxyURL, "http, https or socks5"}, {"server", cluster.Server, "https"}} {
		if strings.Contains(field[1], "@") && strings.Contains(err.Error(), strings.Trim(strconv.Quote(field[1]), `"`)) {
			return fmt.Errorf("the cluster's %s is invalid (not shown, because it may contain a password). Use the scheme %s, and "+
				"percent-encode special characters", field[0], field[2])
		}
	}
	return err
}
