# The database is initialised once and admits every empty volume as a new member. Members are drained and removed while they run.
apiVersion: quorate.dev/v1alpha1
kind: Profile
name: self-joining
model: quorum-group
members:
  list: {argv: [db, members], format: json, member: id, address: host, live: live}
  drain:
    move: {argv: [db, drain, "{target}"]}
  preRemove: {argv: [db, remove, "{target}"]}
hooks:
  init: {argv: [db, init]}
  clusterID: {argv: [db, id], value: '(\S+)'}
  healthCheck:
    tables: [{name: health, runOn: everyReplica, argv: [db, health]}]
