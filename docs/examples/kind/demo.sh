#!/usr/bin/env bash
# Follows docs/guides/first-deployment.md for PostgreSQL, in three connected kind clusters. Each command includes those above it, and can
# be re-run. THIS HAS NOT RUN WITH KIND: its tests replace kind and Docker (docs/guides/quickstart.md).
#
#   demo.sh clusters   create and connect the clusters
#   demo.sh prepare    steps 1 to 3: write the topology, load the images, and check the clusters
#   demo.sh up         steps 4 and 5: install, and commit from a client in every cluster
#
#   demo.sh down       delete the clusters and the files
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
work=${BIN:-$root/bin}/demo-kind
clusters=(usw1 use1 euw1) regions=(us-west1 us-east1 europe-west1)
registry=quorate.test # only a name: the images are loaded into the nodes
export KUBECONFIG=$work/kubeconfig XDG_STATE_HOME=$work/state KIND_EXPERIMENTAL_PROVIDER=docker

fail() { echo "demo.sh: $*" >&2; exit 1; }
say() { printf '\n── %s\n' "$*"; }
run() { printf '\n$ %s\n' "$*"; "$@"; }
need() { for tool in "$@"; do command -v "$tool" > /dev/null || fail "$tool is not on the PATH. Install it, then re-run"; done; }
until_true() { # description command…
  local deadline=$((SECONDS + 300))
  until "${@:2}" > /dev/null 2>&1; do
    ((SECONDS < deadline)) || { echo "demo.sh: timed out after 300s waiting until $1" >&2; return 1; }
    sleep 1
  done
}
node_of() { echo "quorate-${clusters[$1]}-control-plane"; }
pod_cidr_of() { echo "10.$((241 + $1)).0.0/16"; }

# A cluster has one node, from which kind removes the control plane's taint.
create_clusters() {
  local existing i name
  existing=$(kind get clusters)
  for i in "${!clusters[@]}"; do
    name=quorate-${clusters[i]}
    if ! grep -qx "$name" <<< "$existing"; then
      [[ ! -e topology.yaml ]] || fail "cluster $name was deleted after $work/topology.yaml was written. Run \`down\`, then re-run"
      run kind create cluster --name "$name" --config - << END
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
networking:
  podSubnet: $(pod_cidr_of "$i")
  serviceSubnet: 10.$((251 + i)).0.0/16
nodes:
  - role: control-plane
    labels:
      topology.kubernetes.io/region: ${regions[i]}
      topology.kubernetes.io/zone: ${regions[i]}-a
END
    fi
    kind export kubeconfig --name "$name"
    kubectl config set-context "${clusters[i]}" --cluster "kind-$name" --user "kind-$name" > /dev/null
    kubectl config use-context "${clusters[i]}" > /dev/null
    kubectl config delete-context "kind-$name" > /dev/null
  done
}

# All nodes share the Docker network `kind`. kindnet routes only its own cluster's pods, and masquerades all other traffic in the chain
# KIND-MASQ-AGENT, to which it only appends (images/kindnetd/cmd/kindnetd/masq.go in kind's source).
connect_clusters() {
  local i j node gateway exempt
  for i in "${!clusters[@]}"; do
    node=$(node_of "$i")
    until_true "kindnet runs on $node. If the node is stopped, run \`down\`" docker exec "$node" iptables -w -t nat -S KIND-MASQ-AGENT
    for j in "${!clusters[@]}"; do
      ((i != j)) || continue
      gateway=$(docker inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$(node_of "$j")")
      run docker exec "$node" ip route replace "$(pod_cidr_of "$j")" via "$gateway"
      exempt=(KIND-MASQ-AGENT -d "$(pod_cidr_of "$j")" -j RETURN)
      docker exec "$node" iptables -w -t nat -C "${exempt[@]}" 2> /dev/null || run docker exec "$node" iptables -w -t nat -I "${exempt[@]}"
    done
  done
}

# build_quorate FILE takes the platform from GOOS and GOARCH.
build_quorate() {
  CGO_ENABLED=0 go build -C "$root" -ldflags "-s -w -X quorate.dev/quorate/cmd/internal/cli.Version=$version" -o "$1" ./cmd/quorate
}

# The kubeconfig has loopback addresses, so init writes each API server's address on the Docker network as `apiServer`.
write_topology() {
  local cluster flags=()
  for cluster in "${clusters[@]}"; do
    flags+=(--context "$cluster")
    kubectl --context "$cluster" wait --for=condition=Ready nodes --all --timeout=300s
  done
  [[ ! -e topology.yaml ]] || { echo "keeping $work/topology.yaml"; return; }
  run quorate init --profile postgres --name bank --dns-zone bank.db.internal --registry "$registry" --storage 4Gi "${flags[@]}" \
    --image "$registry/postgres-patroni:$(sed -n 's/^ARG POSTGRES_VERSION=//p' "$root/docs/examples/postgres/Dockerfile")" ||
    { rm -f topology.yaml; return 1; } # init also writes an incomplete topology
}

# image_of NAME prints the image that the topology uses.
image_of() {
  local image
  image=$(sed -n "s|^[^#]*\($registry/$1:[A-Za-z0-9_.-]*\).*|\1|p" topology.yaml | sort -u)
  [[ $image && $image != *$'\n'* ]] || fail "$work/topology.yaml must have exactly one tag of $registry/$1"
  echo "$image"
}

load_archive() {
  local cluster
  for cluster in "${clusters[@]}"; do run kind load image-archive --name "quorate-$cluster" "$work/image.tar"; done
  rm "$work/image.tar"
}

# `kind load docker-image` fails on an image of which Docker has only some platforms (kubernetes-sigs/kind#3795).
load_from_docker() {
  run docker image save --platform "linux/$arch" --output "$work/image.tar" "$1"
  load_archive
}

load_images() {
  local arch image official
  arch=$(docker version --format '{{.Server.Arch}}')
  for official in gcr.io/etcd-development/etcd haproxy coredns/coredns; do
    image=$(image_of "${official##*/}")
    official+=:${image##*:}
    [[ $official != coredns/* ]] || official=${official/:v/:}
    run docker pull --platform "linux/$arch" "$official"
    run docker tag "$official" "$image"
    load_from_docker "$image"
  done

  image=$(image_of postgres-patroni)
  run docker buildx build --load --provenance=false --platform "linux/$arch" --build-arg "POSTGRES_VERSION=${image##*:}" --tag "$image" \
    "$root/docs/examples/postgres"
  load_from_docker "$image"

  # This is the image of `make image`, which could only push it.
  image=$(image_of quorate)
  rm -rf build
  GOOS=linux GOARCH=$arch build_quorate "$work/build/linux-$arch/usr/bin/quorate"
  CGO_ENABLED=0 go build -C "$root" -modfile=.tools/dist/go.mod -o "$work/build/tools/" github.com/regclient/regclient/cmd/regctl
  VERSION=$version "$root/.ci/image-layout" "$work/build" "$arch"
  (cd build && tools/regctl image export --name "$image" "ocidir://image:$arch" ../image.tar)
  rm -rf build
  load_archive
}

query() { quorate sql -- --tuples-only --no-align "$@" < /dev/null; }

create_user() {
  local count
  count=$(query --command "select count(*) from pg_roles where rolname = 'shop'")
  [[ $count != 0 ]] || run quorate sql --execute 'create role shop login in role certificate_users'
  count=$(query --command "select count(*) from pg_database where datname = 'shop'")
  [[ $count != 0 ]] || run quorate sql --execute 'create database shop owner shop'
  rm -rf certs
  run quorate certs client shop --output-dir certs
}

client_phase() { kubectl --context "$1" -n bank get pod shop-client --output 'jsonpath={.status.phase}'; }
has_client_exited() { [[ $(client_phase "$1") =~ Succeeded|Failed ]]; }

# commit_from CLUSTER MARK inserts a row from a pod, through the Service and with the user's certificate.
commit_from() {
  local kubectl=(kubectl --context "$1" -n bank) image
  image=$(image_of postgres-patroni)
  "${kubectl[@]}" delete pod/shop-client secret/shop-client --ignore-not-found
  "${kubectl[@]}" create secret generic shop-client --from-file certs
  "${kubectl[@]}" create --filename - << END
apiVersion: v1
kind: Pod
metadata: {name: shop-client}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  securityContext: {runAsNonRoot: true, runAsUser: 999, fsGroup: 999, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: psql
      image: $image
      command:
        - psql
        - postgresql://shop@bank-public.bank.svc/shop?target_session_attrs=read-write&sslmode=verify-full&connect_timeout=30
        - --set=ON_ERROR_STOP=1
        - --command=create table if not exists visits (mark text, cluster text)
        - --command=insert into visits values ('$2', '$1')
      env:
        - {name: PGSSLROOTCERT, value: /certs/ca.crt}
        - {name: PGSSLCERT, value: /certs/client.shop.crt}
        - {name: PGSSLKEY, value: /certs/client.shop.key}
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: certs, mountPath: /certs}]
  volumes: [{name: certs, secret: {secretName: shop-client, defaultMode: 288}}]
END
  until_true "pod bank/shop-client in $1 has exited" has_client_exited "$1"
  "${kubectl[@]}" logs shop-client
  [[ $(client_phase "$1") == Succeeded ]] || fail "the client in $1 could not commit. Its log is above"
  "${kubectl[@]}" delete pod/shop-client secret/shop-client
}

check_outcome() {
  local cluster count mark=$$-$RANDOM
  for cluster in "${clusters[@]}"; do commit_from "$cluster" "$mark"; done
  count=$(query --dbname shop --command "select count(distinct cluster) from visits where mark = '$mark'")
  [[ $count == "${#clusters[@]}" ]] || fail "the database has the commits of $count of ${#clusters[@]} clusters. Run \`quorate status\`"
  run quorate status --check
  run quorate plan --detailed-exitcode
}

command=${1:-up}
[[ $# -le 1 && $command =~ ^(clusters|prepare|up|down)$ ]] || { echo "usage: demo.sh clusters|prepare|up|down" >&2; exit 2; }
need kind docker
if [[ $command == down ]]; then
  for cluster in "${clusters[@]}"; do kind delete cluster --name "quorate-$cluster"; done
  rm -rf "$work"
  exit
fi
need kubectl
[[ $command == clusters ]] || need go
[[ $command == clusters || $(docker version --format '{{.Server.Version}}' | cut -d. -f1) -ge 28 ]] ||
  fail "Docker 28 or newer must be running, for \`docker image save --platform\`"
mkdir -p "$work/bin"
cd "$work"
PATH=$work/bin:$PATH

say "Create three clusters, and connect their pods"
create_clusters
connect_clusters

if [[ $command != clusters ]]; then
  say "1. Build quorate, and generate the topology"
  version=$(git -C "$root" describe --tags --always --dirty 2> /dev/null || echo dev)
  build_quorate "$work/bin/quorate"
  write_topology

  say "2. Load the images"
  load_images

  say "3. Check the clusters"
  run quorate validate
  probe=$(image_of quorate)
  run quorate preflight --probe-image "$probe"
fi

if [[ $command == up ]]; then
  say "4. Install"
  run quorate apply --auto-approve

  say "5. Connect from every cluster"
  create_user
  check_outcome
fi

# shellcheck disable=SC2016 # the user's shell expands it
printf '\nThe clusters are running. To use them:\n\n  cd %q\n  export KUBECONFIG=%q PATH=%q:$PATH\n' "$work" "$KUBECONFIG" "$work/bin"
printf '\nTo delete them: make demo-kind-down\n'
