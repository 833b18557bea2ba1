resources: [../../cockroachdb, observer.yaml]
