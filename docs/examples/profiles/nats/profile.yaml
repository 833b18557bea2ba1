# NATS JetStream 2.15, for the manifests in base/. The server image has no client, so commands run in the nats-box sidecar. Its contexts
# (base/sys.json and base/app.json) take the passwords from environment variables.
apiVersion: quorate.dev/v1alpha1
kind: Profile
name: nats
# Every server votes in the meta group. Each stream has its own Raft group, which unique_tag spreads over the regions.
model: quorum-group
container: nats
ports: {client: 4222, cluster: 6222, monitor: 8222}
seedPort: 4222

# The routes in QUORATE_PEERS. QUORATE_SEEDS would not work: a new meta group expects one server for each route.
identity:
  peerList: {entry: '"nats://{host}:6222"'}

certificates:
  trusted: ca.crt
  issued:
    # Only certificates with this name may open a route.
    - {file: server, user: server, server: true, client: true, names: ["route.{zone}"]}
  reload: [nats-server, --signal, reload=1]
  print: [cat]
  port: cluster # the client port sends a plaintext greeting before the handshake

client:
  container: nats-box
  argv: [nats]
  example: stream ls

hooks:
  healthCheck:
    tables:
      # Fails until the server has caught up with the meta group and with each of its streams and consumers.
      - name: server health
        runOn: everyReplica
        http: {port: 8222, path: /healthz}
      # /healthz also passes on a server that is not a member. Only the meta leader knows which members are current, and it does not
      # list itself.
      - name: meta group
        container: nats-box
        argv: &meta-leader-status [nats, --context=sys, request, --raw, $SYS.REQ.SERVER.PING.JSZ, '{"leader_only":true}']
        format: json
        rows: data.meta_cluster.replicas
        extraRow: &meta-leader {name: $.data.meta_cluster.leader, peer: $.data.meta_cluster.peer, current: "true"}
        key: name
        keyValue: "{pod}.{cluster}.{generation}"
        exact: true
        mustBeTrue: [current]
        mustBeEmpty: [offline]
        optionalColumns: [offline]
        messages: {current: has not caught up, offline: is offline}
      # Each stream leader reports its followers. Without replicated streams there are no rows, so this table cannot detect a renamed list.
      - name: stream replicas
        runOn: everyReplica
        http: {port: 8222, path: "/jsz?streams=true&stream-leader-only=true"}
        format: json
        rows: account_details[].stream_detail[].cluster.replicas[]
        emptyPattern: '"meta_cluster"'
        key: name
        keyValue: "{pod}.{cluster}.{generation}"
        partial: true
        mustBeTrue: [current]
        mustBeEmpty: [offline]
        optionalColumns: [offline]
        messages: {current: has a stream that has not caught up, offline: is offline}

  # The Raft groups of this server's streams and consumers. A server does not list itself, and only a leader knows who is current.
  groups:
    runOn: everyReplica
    container: nats-box
    argv:
      - sh
      - -c
      - |
        nats --context=sys request --raw '$SYS.REQ.SERVER.PING.JSZ' \
          '{"server_name":"{pod}.{cluster}.","accounts":true,"streams":true,"consumer":true,"limit":1000000}' | jq -nr '
          input | .server.name as $self | .data | if .meta_cluster then . else error("no JetStream status") end |
          "name,voters,lagging",
          (.account_details[]? | .stream_detail[]? | .name as $stream |
            (., (.consumer_detail[]? | .name = $stream + "/" + .name)) | .name as $name | .cluster // empty |
            [$self, .replicas[]?.name] as $voters |
            [$name, ($voters | join(" ")), (
              if .leader == $self then [.replicas[]? | select(.current != true or .offline) | .name]
              elif .leader then [] else $voters end | join(" "))] | @csv)'

  # Moves the meta leader. Stream leaders step down in lame duck mode, when the pod stops.
  leadershipTransfer:
    query:
      http: {port: 8222, path: /varz}
      member: server_name
      leader: jetstream.meta.leader
    transfer:
      container: nats-box
      argv: [nats, --context=sys, server, cluster, step-down, --force, "--host={target}"]
      alreadyDone: is already leader

  # Only the meta leader responds to this request.
  quorumRead:
    container: nats-box
    argv: [nats, stream, ls, --names, --timeout=3s]
    timeout: 5s

  writeAudit:
    # Three replicas need three regions, unless the placement names one. `quorate profile test` runs all servers in one cluster.
    prepare:
      container: nats-box
      argv:
        - sh
        - -c
        - |
          grep -qvF ".$QUORATE_CLUSTER.$QUORATE_DNS_ZONE:" /etc/quorate/identity/peers || set -- "--tags=region:$QUORATE_REGION"
          exec nats kv add quorate-drill --replicas=3 "$@"
    write:
      container: nats-box
      argv: [nats, kv, put, quorate-drill, "{target}", "1", --timeout=3s]
      timeout: 5s
    read:
      container: nats-box
      argv: [nats, kv, ls, quorate-drill]
      value: '(?m)^(\d+)$'
    remove:
      container: nats-box
      argv: [nats, kv, del, quorate-drill, --force]
      alreadyDone: bucket not found

members:
  # base/start.sh starts a server with an empty volume only if quorate admits it.
  startupState: true
  list:
    container: nats-box
    argv: *meta-leader-status
    format: json
    rows: data.meta_cluster.replicas
    extraRow: *meta-leader
    member: peer
    address: name
    # NATS rejects the name of a removed server for five minutes, so every new member has a new generation in its name.
    addressValue: "{pod}.{cluster}.{generation}"
  # A new server joins by itself, so there is no command to add it.
  caughtUp:
    http: {port: 8222, path: /healthz}
  # Removing a server that still has streams would lose those with only one replica.
  drain:
    move:
      container: nats-box
      argv: [nats, --context=sys, request, --raw, $JS.API.SERVER.EVACUATE, '{"peer_id":"{target}"}']
    # A server that is down cannot report its streams. Count those that still list it, and those that no other server has.
    remaining:
      container: nats-box
      argv:
        - sh
        - -c
        - |
          nats --context=sys request --raw '$SYS.REQ.SERVER.PING.JSZ' '{"server_name":"{memberName}","exact_match":true}' |
            jq '.data | .streams + .consumers' | grep . ||
            nats request --raw --timeout=10s '$JS.API.STREAM.LIST' '' | jq 'select(.error == null and .total <= .limit) |
              [.streams[]?.cluster | select(.leader == "{memberName}" or any(.replicas[]?; .name == "{memberName}"))] + .missing | length'
      value: '(?m)^(\d+)$'
  postRemove:
    container: nats-box
    argv: [nats, --context=sys, server, cluster, peer-remove, --force, "{target}"]
    alreadyDone: did not find a replica named
  # A server with the same name and an empty volume copies its streams from the other replicas.
  replace: keepMember
  retryPattern: temporarily unavailable|did not receive a response from the meta leader|in progress|deadline exceeded|timeout
