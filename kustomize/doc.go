// Package kustomize renders a topology and a profile into kustomize directories: a shared base/, and overlays/<cluster>/, each usable on
// its own with kubectl apply -k, Argo CD or Flux. With in-cluster DNS servers, each overlay also has a self-contained authority/
// directory. Start with [Render] in render.go and [ProfileOf] in profile.go. The base_*.go files read user manifests, and validate_*.go
// check built objects.
//
// Overlays set the final replica count but never a partition, which the engine manages. Pod templates do not depend on the replica count
// or on other clusters, so scaling or adding a region restarts no pod. The exception is a static member list (members.initialListFlag),
// which the planner refuses to change.
//
// The package is pure: it writes no files and does not run kustomize. See kustomize/build and kustomize/tree for that.
package kustomize
