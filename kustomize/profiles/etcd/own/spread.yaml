{{.Header}}
#
# What a member of cluster {{.Cluster}} needs beside your own manifests, to have others in other
# regions. Every flag of etcd has a variable, and it exits if both are set.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{scalar .Set}}
spec:
  template:
{{- if .Optional}}
    metadata:
      annotations:
        quorate.dev/tls: optional
{{- end}}
    spec:
      containers:
        - name: {{scalar .Container}}
          env:
            - name: QUORATE_POD
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: ETCD_NAME
              value: {{scalar (print "$(QUORATE_POD)." .Cluster)}}
            - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
              value: {{scalar (print .Scheme "://$(QUORATE_POD)." .ClusterDomain ":" .Ports.peer)}}
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: {{scalar (print .Scheme "://$(QUORATE_POD)." .ClusterDomain ":" .Ports.client)}}
            - name: ETCD_LISTEN_PEER_URLS
              value: {{scalar (print .Scheme "://" .Anywhere ":" .Ports.peer)}}
            - name: ETCD_LISTEN_CLIENT_URLS
{{- if .Optional}}
              # Clients with certificates and clients without, at one port.
              value: {{scalar (print "https://" .Anywhere ":" .Ports.client ",http://" .Anywhere ":" .Ports.client)}}
{{- else}}
              value: {{scalar (print .Scheme "://" .Anywhere ":" .Ports.client)}}
{{- end}}
            # Whether a member without data joins, or ends with an error; one with data reads neither.
            - name: ETCD_INITIAL_CLUSTER
              valueFrom:
                configMapKeyRef:
                  name: {{scalar .MemberList}}
                  key: list
            - name: ETCD_INITIAL_CLUSTER_STATE
              valueFrom:
                configMapKeyRef:
                  name: {{scalar .MemberList}}
                  key: state
{{- if .MountedAt}}
            - name: ETCD_CERT_FILE
              value: {{.MountedAt}}/member.crt
            - name: ETCD_KEY_FILE
              value: {{.MountedAt}}/member.key
            - name: ETCD_TRUSTED_CA_FILE
              value: {{.MountedAt}}/ca.crt
            - name: ETCD_CLIENT_CERT_AUTH
              value: "true"
            - name: ETCD_PEER_CERT_FILE
              value: {{.MountedAt}}/member.crt
            - name: ETCD_PEER_KEY_FILE
              value: {{.MountedAt}}/member.key
            - name: ETCD_PEER_TRUSTED_CA_FILE
              value: {{.MountedAt}}/ca.crt
            - name: ETCD_PEER_CLIENT_CERT_AUTH
              value: "true"
            # Who calls as a member must have a certificate with the members' own name. Its address would be looked
            # up as well, which fails for wildcards and behind NAT (client/pkg/transport/listener_tls.go).
            - name: ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION
              value: "true"
            - name: ETCD_PEER_CERT_ALLOWED_HOSTNAME
              value: {{scalar (print "member." .DNSZone)}}
          volumeMounts:
            - name: {{scalar .Volume}}
              mountPath: {{scalar .MountedAt}}
              readOnly: true
{{- template "certificates" .}}
{{- end}}
