package manifest

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// resolveEnv returns the container with envFrom and configMapKeyRef replaced by plain variables. Variables from a Secret keep a valueFrom,
// so their values never reach a message. missing reports that an object in envFrom is not known.
func (w *Workload) resolveEnv(c corev1.Container) (resolved corev1.Container, missing bool) {
	literal := func(name string, value any) corev1.EnvVar {
		return corev1.EnvVar{Name: name, Value: strings.ReplaceAll(fmt.Sprint(value), "$(", "$$(")}
	}
	var env []corev1.EnvVar
	for _, from := range c.EnvFrom {
		var source map[string]any
		switch {
		case from.ConfigMapRef != nil:
			source = FindObject(w.objects, "ConfigMap", from.ConfigMapRef.Name)
		case from.SecretRef != nil:
			source = FindObject(w.objects, "Secret", from.SecretRef.Name)
		}
		missing = missing || source == nil
		data := nestedMap(source, "data")
		for _, key := range slices.Concat(slices.Sorted(maps.Keys(data)), slices.Sorted(maps.Keys(nestedMap(source, "stringData")))) {
			if from.ConfigMapRef != nil {
				env = append(env, literal(from.Prefix+key, data[key]))
			} else {
				env = append(env, corev1.EnvVar{Name: from.Prefix + key, ValueFrom: &corev1.EnvVarSource{}})
			}
		}
	}
	for _, e := range c.Env {
		if e.ValueFrom != nil && e.ValueFrom.ConfigMapKeyRef != nil {
			ref := e.ValueFrom.ConfigMapKeyRef
			if value, found := nestedMap(FindObject(w.objects, "ConfigMap", ref.Name), "data")[ref.Key]; found {
				e = literal(e.Name, value)
			}
		}
		env = append(env, e)
	}
	c.Env, c.EnvFrom = env, nil
	return c, missing
}

// MissingConfigMaps returns the names of the ConfigMaps that configure the database or a subPathExpr, and are not among the workload's
// objects.
func (w *Workload) MissingConfigMaps() []string {
	var names []string
	for _, c := range w.allContainers() {
		expandsSubPath := slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.SubPathExpr != "" })
		if expandsSubPath || c.Name == w.database.Name && w.command.rules.Start != "" {
			names = append(names, configMapsInEnv(c)...)
		}
	}
	if name, _ := w.configMapFile(w.command.configFile); name != "" {
		names = append(names, name)
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return name == regions.MemberListName(w.topology.Metadata.Name) || FindObject(w.objects, "ConfigMap", name) != nil
	})
}

func configMapsInEnv(c corev1.Container) []string {
	var names []string
	for _, from := range c.EnvFrom {
		if from.ConfigMapRef != nil {
			names = append(names, from.ConfigMapRef.Name)
		}
	}
	for _, e := range c.Env {
		if e.ValueFrom != nil && e.ValueFrom.ConfigMapKeyRef != nil {
			names = append(names, e.ValueFrom.ConfigMapKeyRef.Name)
		}
	}
	return names
}

var (
	// variableReferencePattern matches $(NAME), and $$, which escapes it.
	variableReferencePattern = regexp.MustCompile(`\$\$|\$\(([-._A-Za-z][-._A-Za-z0-9]*)\)`)
	// variableNamePattern excludes the names of commands, as in $(hostname), which a shell may run later.
	variableNamePattern = regexp.MustCompile(`^[A-Z_][A-Z0-9_]*$`)
	// serviceLinkPattern matches the variables that the kubelet adds for Services.
	serviceLinkPattern = regexp.MustCompile(`_(SERVICE_HOST|PORT)(_|$)`)
)

// checkUndefinedVariables reports references that the kubelet leaves unexpanded: it expands env in order, and then command and args.
func (w *Workload) checkUndefinedVariables() []Finding {
	var out []Finding
	for _, original := range w.allContainers() {
		c, missing := w.resolveEnv(original)
		check := func(source, text string, defined int) {
			for _, match := range variableReferencePattern.FindAllStringSubmatch(text, -1) {
				name := match[1]
				at := slices.IndexFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == name })
				var reason, hint string
				switch {
				case at >= defined:
					reason = "is defined later in env"
					hint = "define " + name + " before the variable that uses it. To add a variable at the end of env, use a JSON patch " +
						"on \"env/-\". A strategic merge patch adds new variables at the start"
				case at < 0 && !missing && variableNamePattern.MatchString(name) && !serviceLinkPattern.MatchString(name):
					reason, hint = "is not defined", "define "+name+" in the container's env, or correct the name"
				default:
					continue
				}
				f := w.newFinding(load.CodeUndefinedVariable, c.Name+"/"+source+"/"+name, hint,
					"%s of container %s uses $(%s), which %s, so Kubernetes does not expand it", source, c.Name, name, reason)
				if !f.IsListedIn(out) {
					out = append(out, f)
				}
			}
		}
		for i, e := range c.Env {
			check("variable "+e.Name, e.Value, i)
		}
		check("the command line", strings.Join(slices.Concat(c.Command, c.Args), " "), len(c.Env))
	}
	return out
}
