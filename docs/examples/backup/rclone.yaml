# The uploader for `quorate backup schedule --uploader`. The Secret "backup-store" configures the rclone remote "store", with variables such
# as RCLONE_CONFIG_STORE_TYPE. See docs/guides/backups.md.
containers:
  - image: rclone/rclone:1.73
    args: [copyto, --immutable, --s3-no-check-bucket, $(QUORATE_BACKUP_FILE), "store:backups/$(QUORATE_BACKUP_NAME)"]
    envFrom:
      - secretRef: {name: backup-store}
    resources:
      requests: {cpu: 100m, memory: 128Mi}
      limits: {memory: 512Mi}
