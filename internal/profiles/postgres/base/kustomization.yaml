{{.Header}}
#
# Base shared by all clusters. Do not apply it directly: overlays/<cluster> adds the
# namespace, the replica count and the per-cluster flags.
#
# Labels are set in the manifests, not by a kustomize transformer: kustomize 5.5 also
# labels volumeClaimTemplates while 5.8 does not, and that StatefulSet field is immutable.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - poddisruptionbudget.yaml
  - service.yaml
  - serviceaccount.yaml
{{- if not .PerZone}}
  - statefulset.yaml
{{- end}}
configMapGenerator:
  # The name has no hash suffix, so that a new version of the scripts restarts no pod. quorate updates one cluster at a time.
  - name: {{scalar (print .Name "-scripts")}}
    # The scripts are too large for client-side apply, so the files in packed/ are stubs that run compressed copies. If you
    # edit a script in this directory and build it without quorate, remove packed/ from its entry.
    files:
      [admin.py, run_patroni.py, packed/_packed.py, packed/_packed.txt, packed/accounts.py, packed/archive.py, packed/backends.py,
       packed/catch_up.py, packed/certificates.py, packed/clients.py, packed/clones.py, packed/command_server.py, packed/configuration.py,
       packed/diagnosis.py, packed/eligibility.py, packed/endpoint_probe.py, packed/etcd_leader.py, packed/fitness.py, packed/health.py,
       packed/import_check.py, packed/import_compare.py, packed/import_copy.py, packed/import_cutover.py, packed/import_deferred.py,
       packed/import_exclusions.py, packed/import_findings.py, packed/import_inventory.py, packed/import_roles.py, packed/import_schema.py,
       packed/import_settings.py, packed/import_source.py, packed/import_stalls.py, packed/import_state.py, packed/import_tables.py,
       packed/imports.py, packed/inherited_wal.py, packed/jobs.py, packed/leadership.py, packed/lifecycle.py, packed/logical.py,
       packed/patches.py, packed/peers.py, packed/primary.py, packed/probes.py, packed/read_slots.py, packed/reader.py,
       packed/reader_commands.py, packed/reader_server.py, packed/recovery_point.py, packed/repository.py, packed/repository_check.py,
       packed/restore.py, packed/rewinds.py, packed/scratch.py, packed/slot_findings.py, packed/stalls.py, packed/standbys.py,
       packed/supervisor.py, packed/upkeep.py, packed/validation.py, packed/verdict.py, packed/verification.py, packed/volume.py,
       packed/waits.py, packed/wal.py, packed/watchdog.py, restart-version.txt]
    options:
      disableNameSuffixHash: true
      labels:
        app.kubernetes.io/instance: {{scalar .Name}}
        app.kubernetes.io/managed-by: quorate
