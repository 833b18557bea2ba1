package kube

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func TestKubeconfigList(t *testing.T) {
	t.Parallel()
	dir, separator := t.TempDir(), string(filepath.ListSeparator)
	write := func(name string) string {
		text := fmt.Sprintf("contexts: [{name: %q, context: {cluster: c}}]\n", name)
		assert.NilError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}
	list := write("a") + separator + write("b")
	for path, contexts := range map[string]int{list: 2, write("c" + separator + "d"): 1} {
		config, _, err := loadKubeconfig(path)
		assert.NilError(t, err)
		assert.Equal(t, len(config.Contexts), contexts)
	}
	_, _, err := loadKubeconfig(list + separator + filepath.Join(dir, "absent"))
	assert.Assert(t, err != nil && strings.Contains(err.Error(), "absent"))
}
