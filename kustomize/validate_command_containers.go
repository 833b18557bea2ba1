package kustomize

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
)

// checkCommandContainers reports each container that the profile's commands run in, but that a StatefulSet's pods do not keep running.
func checkCommandContainers(p profiles.Profile, sts map[string]any) []error {
	running := runningContainerNames(sts)
	var errs []error
	var reported []string
	for _, command := range profiles.Commands(p) {
		invocation, _ := profiles.ParseCommand(command.Argv) // validated when the profile was loaded
		if name := invocation.Container; name != "" && !slices.Contains(running, name) && !slices.Contains(reported, name) {
			reported = append(reported, name)
			errs = append(errs, fmt.Errorf("StatefulSet %s has no container %q, in which the profile runs %s (available: %s). Add the "+
				"container to the manifests, or correct \"container\" in the profile. An init container qualifies only with "+
				"restartPolicy: Always", objectName(sts), name, command.Path, strings.Join(running, ", ")))
		}
	}
	return errs
}

// runningContainerNames returns the regular containers and the native sidecars.
func runningContainerNames(sts map[string]any) []string {
	sidecars := slices.DeleteFunc(objectList(asMap(nestedField(sts, "spec", "template", "spec")), "initContainers"),
		func(c map[string]any) bool { return c["restartPolicy"] != "Always" })
	var names []string
	for _, container := range slices.Concat(podContainers(sts), sidecars) {
		names = append(names, fmt.Sprint(container["name"]))
	}
	return names
}
