# quorate adds the replica count, the image and the QUORATE_* variables.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zk
spec:
  serviceName: zk
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: zookeeper, app.kubernetes.io/instance: zk}
  template:
    metadata:
      labels: {app.kubernetes.io/name: zookeeper, app.kubernetes.io/instance: zk}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: zookeeper, app.kubernetes.io/instance: zk}
      containers:
        - name: zookeeper
          image: zookeeper
          command: [bash, /etc/zookeeper/config/start.sh]
          env:
            - {name: SERVER_JVMFLAGS, value: -Xmx512m}
            - name: CLIENT_JVMFLAGS # the official image logs with Logback, and Debian's package with SimpleLogger
              value: >-
                -Xmx64m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC
                -Dlogback.configurationFile=/etc/zookeeper/config/client-logback.xml -Dorg.slf4j.simpleLogger.defaultLogLevel=error
            - {name: JMXDISABLE, value: "true"}
            - {name: ZOO_LOG_DIR, value: /tmp}
            - name: SUPER_PASSWORD
              valueFrom:
                secretKeyRef: {name: zk-superuser, key: password}
          ports:
            - {name: client, containerPort: 2181}
            - {name: quorum, containerPort: 2888}
            - {name: election, containerPort: 3888}
          readinessProbe:
            exec:
              command: [bash, /etc/zookeeper/config/admin.sh, ready]
            periodSeconds: 5
            timeoutSeconds: 10
          # The server responds only after it has loaded its data, which may take up to half an hour.
          startupProbe:
            exec:
              command: [bash, /etc/zookeeper/config/admin.sh, alive]
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 360
          livenessProbe:
            exec:
              command: [bash, /etc/zookeeper/config/admin.sh, alive]
            periodSeconds: 30
            timeoutSeconds: 10
          resources:
            requests: {cpu: 100m, memory: 1Gi}
            limits: {memory: 1Gi} # the server, and zkCli.sh for the profile's commands
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/zookeeper/config, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: config, configMap: {name: zk-config}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        storageClassName: fast-ssd
        resources:
          requests: {storage: 10Gi}
