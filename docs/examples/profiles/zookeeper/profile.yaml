# Apache ZooKeeper with dynamic reconfiguration. The HTTP commands query the admin server; admin.sh is in base/.
apiVersion: quorate.dev/v1alpha1
kind: Profile
name: zookeeper
model: quorum-group
singleGroup: true
ports: {client: 2181}

identity:
  replicaIDs: {min: 1, max: 255} # the server ID is one byte of each session ID

client:
  argv: [zkCli.sh, -server, "127.0.0.1:2181"]
  example: ls /
  shell: true

hooks:
  healthCheck:
    tables:
      # Without a quorum, the response still has status 200. It then lacks these columns, which fails the check.
      - name: leader
        runOn: everyReplica
        http: {port: 8080, path: /commands/leader}
        timeout: 10s
        format: json
        rows: .
        exactlyOne: {is_leader: "true"}
        mustAgree: [leader_id]
      - name: followers
        runOn: everyReplica
        http: {port: 8080, path: /commands/monitor}
        timeout: 10s
        format: json
        rows: .
        where: {server_state: leader}
        mustEqual: {synced_followers: replicas-1}

  # ZooKeeper has no command to transfer leadership.
  leadershipTransfer:
    query:
      http: {port: 8080, path: /commands/leader}
      timeout: 10s
      isLeader: {is_leader: "true"}

  quorumRead:
    argv: [bash, /etc/zookeeper/config/admin.sh, quorum]
    timeout: 10s

  writeAudit:
    prepare:
      argv: [zkCli.sh, -server, "127.0.0.1:2181", create, /quorate-drill]
      alreadyDone: Node already exists
    write:
      argv: [zkCli.sh, -server, "127.0.0.1:2181", create, "/quorate-drill/write-{target}"]
      timeout: 30s
    # The server commits the new session after all earlier writes, so this read is not stale.
    read:
      argv: [zkCli.sh, -server, "127.0.0.1:2181", ls, /quorate-drill]
      value: '\bwrite-(\d+)'
    remove:
      argv: [zkCli.sh, -server, "127.0.0.1:2181", deleteall, /quorate-drill]
      alreadyDone: Node does not exist

members:
  startupState: true # enforced by base/start.sh
  listEntry: "server.{id}={host}:2888:3888:participant;2181"
  list:
    http: {port: 8080, path: /commands/voting_view}
    timeout: 10s
    format: json
    rows: current_config.*
    member: $key
    address: server_addresses
  # A new server is ready once it has synchronised with the leader, as a follower that does not vote. Both commands can be repeated.
  postAdd:
    argv: [bash, /etc/zookeeper/config/admin.sh, reconfig, -add, "server.{id}={host}:2888:3888:participant;2181"]
  preRemove:
    argv: [bash, /etc/zookeeper/config/admin.sh, reconfig, -remove, "{target}"]
  # Removing the leader disconnects every client, including the one that sent the command.
  retryPattern: ConnectionLoss|no quorum|No quorum of new config|Another reconfiguration is in progress
