# This pod runs the load generator, a receiver of notifications, and two PostgreSQL servers: the
# app's on port 5432, and oncegate's on port 5433.
apiVersion: v1
kind: Pod
metadata: {name: tools}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {runAsNonRoot: true, runAsUser: 33, seccompProfile: {type: RuntimeDefault}}
  hostAliases: [{ip: 10.0.2.15, hostnames: [shop.example]}]
  containers:
  - name: tools
    image: registry.example/shop:42
    securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
    env: [{name: PGHOST, value: 127.0.0.1}, {name: PGUSER, value: postgres}, {name: TZ, value: UTC}]
    volumeMounts: [{name: data, mountPath: /data}]
    startupProbe: {tcpSocket: {port: 5433}, periodSeconds: 2, failureThreshold: 300}
    command:
    - sh
    - -ec
    - |
      load -receive=:8000 &
      initdb --no-sync --auth trust --username postgres --encoding UTF8 /data/app
      echo "host all all all trust" >>/data/app/pg_hba.conf
      printf '%s\n' "listen_addresses = '*'" "unix_socket_directories = ''" >>/data/app/postgresql.conf
      cp -a /data/app /data/store
      echo "port = 5433" >>/data/store/postgresql.conf
      pg_ctl start -D /data/app
      psql -c "CREATE TABLE effects (event text)"
      psql -c "CREATE TABLE jobs (id bigserial, queue text, payload text, attempts int, reserved_at int, available_at int, created_at int)"
      pg_ctl start -D /data/store
      while sleep 3600; do :; done
  volumes: [{name: data, emptyDir: {medium: Memory}}]
