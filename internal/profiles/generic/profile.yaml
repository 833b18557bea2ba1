# The profile for any database whose manifests the user supplies (spec.base). It has no database-specific commands, and its connectivity
# check needs bash in the image. It supports a survival goal only if the topology sets a replication model.
apiVersion: quorate.dev/v1alpha1
kind: Profile
name: generic
# The digest at commit 9edf4ca. Later additions are read-only commands or separate plan steps.
compatibleDigests: ["sha256:bedffac1a74c8afb7dd3b877bee8257895e1f1c9adf125c9e016f120eabb6c64"]
model: none

hooks:
  # Uses the /dev/tcp redirection of bash (Bash Reference Manual, "Redirections").
  connectivity:
    argv: [timeout, "4", bash, -c, 'exec 3<>"/dev/tcp/$0/$1"', "{target}", "{port}"]
    timeout: 10s

# Applies if the topology selects the `ranges` model. Three voters tolerate the loss of one voter. Five tolerate the loss of a region that
# hosts at most two of them.
defaultVoters:
  node: 3
  zone: 3
  region: 5
