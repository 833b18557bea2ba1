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
    files:
      [admin.py, archive.py, clients.py, clones.py, configuration.py, diagnosis.py, eligibility.py, etcd_leader.py, fitness.py, health.py,
       import_check.py, import_copy.py, import_cutover.py, import_source.py, import_state.py, imports.py, jobs.py, leadership.py,
       lifecycle.py, logical.py, patches.py, primary.py, probes.py, read_slots.py, reader.py, reader_commands.py, reader_server.py,
       repository.py, repository_check.py, restore.py, rewinds.py, run_patroni.py, scratch.py, slot_findings.py, stalls.py, standbys.py,
       supervisor.py, upkeep.py, validation.py, volume.py, waits.py, wal.py, watchdog.py]
    options:
      disableNameSuffixHash: true
      labels:
        app.kubernetes.io/instance: {{scalar .Name}}
        app.kubernetes.io/managed-by: quorate
