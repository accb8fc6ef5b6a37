# The fault is in the data, the volume or the certificate of a backend.

migration-renames-column:
  given: &database [olga app db web:1, olga app web store:1: {config: {BACKEND: db}}]
  when:
    - ann job migrate: &rename [psql, -h, db, -c, ALTER TABLE products RENAME COLUMN price TO cents]
    - wait 3
    - &renamed {facts: {trouble: 'psycopg2.errors.UndefinedColumn: column "price" does not exist'}}
  cause: ann job/migrate
  advice: by hand
  repair: &restored {facts: {trouble: ""}}

exec-renames-column:
  given: *database
  when:
    - - olga merge node/n1: &streams {metadata: {annotations: {kubus.io/stream-endpoint: simulated, kubus.io/stream-key: simulated}}}
      - olga merge node/n2: *streams
      - olga merge node/n3: *streams
      - ann exec pod/db-*: *rename
    - wait 3
    - *renamed
  cause: ann pod/db-.*
  advice: by hand
  live: an export lacks the audit
  repair: *restored

job-only-reads:
  given: *database
  when: [bob job report: [psql, -h, db, -c, SELECT column FROM notes WHERE exist], wait 3, *renamed]
  says: bob created job/report

backend-refuses-writes:
  given: *database
  when:
    - carol container web: {resources: {limits: {memory: 192Mi}}}
    - up deployment/web 30
    - facts: {trouble: "redis.exceptions.ResponseError: OOM command not allowed when used memory > 'maxmemory'"}
  says: kubus logs deployment/db

database-volume-full:
  given: &stored
    - olga create persistentvolume/disk: {spec: {storageClassName: disks, capacity: {storage: 1Gi}, accessModes: [ReadWriteMany], hostPath: {path: /tmp}}}
    - olga create persistentvolumeclaim/files: {spec: {storageClassName: disks, accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}}
    - olga app db store:1:
        container: {volumeMounts: [{name: files, mountPath: /files}]}
        pod: {volumes: [{name: files, persistentVolumeClaim: {claimName: files}}]}
    - olga app web caller:1: {config: {BACKEND: "http://db/"}}
  when: [facts: {trouble: &full 'PANIC: could not write to file "pg_wal/xlogtemp.31": No space left on device'}]
  fault: machine
  says: because deployment/db.*way back free space in persistentvolumeclaim/files

# The database stays ready, and its caller prints its error.
ready-database-volume-full:
  given: [*stored, olga container web: {image: "web:1"}, up deployment/web]
  when: [facts: {bug: *full}]
  fault: machine
  says: way back free space in persistentvolumeclaim/files

inner-certificate-expires:
  given:
    - olga tls create 150
    - olga app api web:1:
        container: {volumeMounts: [{name: tls, mountPath: /etc/tls}]}
        pod: {volumes: [{name: tls, secret: {secretName: tls}}]}
    - olga app web store:1: {config: {BACKEND: "https://api/keys"}}
  when:
    - until problem/secret.tls /spec/reason CertificateExpired
    - facts: {trouble: "URLError: certificate verify failed: certificate has expired"}
  says: because secret/tls.*renew the certificate
  live: an export lacks the certificate
