resources: [../../generic, observer.yaml]
