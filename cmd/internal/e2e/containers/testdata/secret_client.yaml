# An application that knows only its connection Secret. It connects again for every commit, and prints the row's number.
apiVersion: v1
kind: Pod
metadata: {name: application, namespace: ${namespace}}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {runAsUser: 999, runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  volumes: [{name: database, secret: {secretName: ${secret}}}]
  containers:
    - name: application
      image: quorate.test/postgres-patroni:17
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: database, mountPath: /etc/database}]
      command:
        - python3
        - -uc
        - |
          import pathlib, psycopg2, time
          while not time.sleep(0.5):
              try:
                  with psycopg2.connect(pathlib.Path("/etc/database/uri").read_text()) as connection, connection.cursor() as cursor:
                      cursor.execute("create table if not exists commits (n serial, word citext); insert into commits default values returning n")
                      [n] = cursor.fetchone()
                  connection.close()
                  print("committed", n)
              except psycopg2.Error as error:
                  print("failed:", str(error).splitlines()[0])
