# The uploader for `quorate drill schedule --uploader`. It needs the same Secret as rclone.yaml. See docs/guides/drills.md.
containers:
  - image: rclone/rclone:1.73
    args: [copy, --immutable, --s3-no-check-bucket, $(QUORATE_REPORT_DIR), "store:backups/drills/$(QUORATE_REPORT_NAME)"]
    envFrom:
      - secretRef: {name: backup-store}
    resources:
      requests: {cpu: 100m, memory: 128Mi}
      limits: {memory: 512Mi}
