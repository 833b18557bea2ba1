resources: [../../etcd, observer.yaml]
