# A member starts without a vote, is added once it has caught up, and is removed before it stops. Its ID is its replica ID.
apiVersion: quorate.dev/v1alpha1
kind: Profile
name: add-after-start
model: quorum-group
members:
  startupState: true
  listEntry: "{id}={host}"
  list: {argv: [db, members], format: csv, member: id, address: host}
  caughtUp: {argv: [db, synced]}
  postAdd: {argv: [db, add, "{id}={host}"]}
  preRemove: {argv: [db, remove, "{target}"]}
hooks:
  healthCheck:
    tables: [{name: health, runOn: everyReplica, argv: [db, health]}]
  leadershipTransfer:
    query: {argv: [db, role], format: keyValue, isLeader: {role: leader}}
