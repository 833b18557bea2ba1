resources: [database.yaml]
