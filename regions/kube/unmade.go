package kube

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// judgeUnmade validates an object whose namespace does not exist yet, by dry-running it under a unique name in namespace default. It
// ignores results that are specific to that namespace: permissions, quotas, limits, policies and Pod Security.
func (c comparison) judgeUnmade(ctx context.Context, t target, unmade dryRunResult, said *collected) (dryRunResult, error) {
	ref := t.ref
	ref.Namespace, ref.Name = metav1.NamespaceDefault, c.unusedName(ref.Name)
	elsewhere, err := c.locate(ctx, ref)
	if err != nil {
		return unmade, err
	}
	object := t.object.DeepCopy()
	object.SetNamespace(ref.Namespace)
	object.SetName(ref.Name)
	ctx, heard := collecting(ctx)
	_, err = c.patch(ctx, elsewhere, object, metav1.ApplyOptions{FieldManager: ManagerQuorate, DryRun: []string{metav1.DryRunAll}})
	for _, text := range heard.sorted() {
		if !strings.Contains(text, "violate PodSecurity") {
			said.add(text)
		}
	}
	var silent *Unreachable
	switch {
	case errors.As(err, &silent):
		return unmade, err
	case isMalformed(err):
		text := strings.ReplaceAll(answer(err), ref.Namespace+"/"+ref.Name, t.ref.Namespace+"/"+t.ref.Name)
		return dryRunResult{rejected: strings.ReplaceAll(text, ref.Name, t.ref.Name)}, nil
	}
	return unmade, nil
}

// unusedName appends a keyed digest to name, so that it matches no existing object.
func (c comparison) unusedName(name string) string {
	const most = 40 // keeps the result within every kind's name limit
	_, digest, _ := strings.Cut(c.masker.digest([]byte(name)), ":")
	return strings.TrimRight(name[:min(len(name), most)], "-.") + "-" + digest
}

// isMalformed reports whether the API server rejected the object itself. Admission policies and webhooks use the same status codes, but
// may be specific to a namespace.
func isMalformed(err error) bool {
	others := regexp.MustCompile(`denied (the )?request|does not support dry run`)
	switch statusCode(err) {
	case http.StatusBadRequest, http.StatusUnprocessableEntity, http.StatusInternalServerError:
		return refused(err) && !others.MatchString(err.Error())
	}
	return false
}
