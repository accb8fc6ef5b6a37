# Something outside the cluster fails, or the program itself.

innocent-change:
  given:
    - olga create service/db: {spec: {ports: [{port: 80}]}}
    - olga create endpoints/db: {subsets: [{addresses: [{ip: 192.0.2.9}], ports: [{port: 5432}]}]}
    - olga client http://db/
  when: [bob config web BANNER winter, wait 25, facts: {192.0.2.9: &refused "connect: connection refused"}]
  fault: outside

database-down:
  given: &client [olga client db.example.net:5432]
  when: [&down {facts: {db.example.net: *refused}}]
  fault: outside
  says: connection refused

database-down-during-release:
  given: *client
  when: [bob container web: {image: "caller:2"}, *down]
  fault: outside

# Old Pods keep working, and all new ones fail.
database-down-at-start:
  given: [facts: {db.example.net: up}, olga app web migrate:1: {config: {BACKEND: "db.example.net:5432"}}]
  when: [*down, bob container web: {image: "migrate:2"}]
  fault: outside

database-down-after-move:
  given: *client
  when: [bob env web BACKEND 192.0.2.9:5432, up deployment/web 60, facts: {192.0.2.9: i/o timeout}]
  fault: outside

database-down-behind-policy:
  given: *client
  when:
    - bob create networkpolicy/egress: {spec: {podSelector: {}, policyTypes: [Egress], egress: [{ports: [{port: 5432}, {port: 53, protocol: UDP}]}]}}
    - facts: {db.example.net: i/o timeout}
  fault: outside

external-name-down:
  given: [olga create service/db: {spec: {type: ExternalName, externalName: db.example.net}}, olga client db:5432]
  when: [bob label service/db team checkout, *down]
  fault: outside

database-of-backend-down:
  given: [&up {facts: {db.example.net: up}}, olga pair caller:1: &database {config: {BACKEND: "db.example.net:5432"}}]
  when: [*down]
  fault: outside

dns-outage:
  given: *client
  when: [facts: {db.example.net: "dial tcp: lookup db.example.net: server misbehaving"}]
  fault: outside
  says: server misbehaving

partner-certificate-expired:
  given: [olga client https://db.example.net/v1]
  when: [facts: {db.example.net: "x509: certificate has expired or is not yet valid"}]
  fault: outside
  says: certificate has expired

access-revoked:
  given: *client
  when: [facts: {db.example.net: 'password authentication failed for user "shop"'}]
  fault: (outside)?

access-revoked-after-other-rotation:
  given:
    - *up
    - olga create secret/logins: {stringData: {DB_PASSWORD: one, MAIL_PASSWORD: two}}
    - olga app web caller:1: {<<: *database, container: {envFrom: [{configMapRef: {name: web}}, {secretRef: {name: logins}}]}}
  when:
    - bob patch secret/logins: {stringData: {MAIL_PASSWORD: three}}
    - wait 5
    - facts: {db.example.net: 'password authentication failed for user "shop"'}
  fault: (outside)?

ready-between-crashes:
  given: [*up, olga app web lazy:1: *database]
  when: [*down, bob release web]
  fault: outside

probe-follows-database:
  given: [*up, olga app web patient:1: *database]
  when: [bob container web: {readinessProbe: {timeoutSeconds: 2}}, up deployment/web 20, *down]
  fault: outside
  says: connection refused

# Only the log of the running containers shows that the release isn't at fault.
probe-follows-database-during-release:
  given: [*up, olga app web patient:1: *database]
  when: [*down, bob container web: {image: "patient:2"}]
  fault: outside

init-container-waits-for-database:
  given: [*up, olga app web web:1: {pod: {initContainers: [{name: await-db, image: "await:1", args: ["--BACKEND=db.example.net:5432"]}]}}]
  when: [*down, bob release web, wait 20]
  fault: outside
  says: init container

nightly-job-fails:
  given:
    - *up
    - olga app web web:1: *database
    - olga create cronjob/report:
        spec:
          schedule: "* * * * *"
          jobTemplate:
            spec:
              backoffLimit: 0
              template: {spec: {restartPolicy: Never, containers: [{name: app, image: "task:1", envFrom: [{configMapRef: {name: web}}]}]}}
  works: [until cronjob/report /status/lastSuccessfulTime 2.*]
  when: [bob config web BANNER winter, *down]
  ask: cronjob/report
  fault: outside
  healed: [olga status cronjob/report: {status: {lastSuccessfulTime: null}}, until cronjob/report /status/lastSuccessfulTime 2.*]

registry-down:
  when: [facts: {pull: "failed to do request: dial tcp 203.0.113.5:443: i/o timeout"}, &upgrade {bob container web: {image: "web:2"}}]
  fault: outside
  says: i/o timeout

dns-outage-during-upgrade:
  when: [facts: {pull: 'resolve "web:2": dial tcp: lookup registry.example.net: server misbehaving'}, *upgrade]
  fault: outside
  says: server misbehaving

registry-rate-limit:
  when: [facts: {pull: "429 Too Many Requests: you have reached your pull rate limit"}, *upgrade]
  fault: outside
  says: pull rate limit

registry-closes-access:
  when: [facts: {registry-password: sesame}, *upgrade]
  fault: (outside)?
  says: imagePullSecrets  # the kubelet's remedy for status 401

download-hangs:
  when: [facts: {pull: hangs}, *upgrade, wait 60]
  fault: (outside)?
  says: download|pull
  repair: olga restart deployment/web

tag-removed-from-registry:
  given: [olga app web web:1: {container: {imagePullPolicy: Always}}]
  when: [facts: {pull: "web:1: not found"}, bob release web]
  fault: (outside)?
  says: not found

certificate-runs-out:
  given: [olga app web web:1, olga tls create 100, olga route create web: {tls: [{hosts: [shop.example], secretName: tls}]}]
  when: [bob label secret/tls team checkout]
  ask: ingress/shop
  says: expired
  live: an export lacks the certificate

poison-message:
  when: [bob container web: {image: "web:2"}, up deployment/web 60, facts: {bug: "panic: order 4711 has no items"}]
  says: order 4711

data-outgrows-memory:
  given: [facts: {CACHE_MB: 100}, olga app web cache:1: {container: {resources: {limits: {memory: 200Mi}}}}]
  when: [bob container web: {resources: {limits: {memory: 256Mi}}}, up deployment/web 30, facts: {CACHE_MB: 400}]
  says: memory

data-outgrows-memory-after-setting:
  given: [facts: {CACHE_MB: 100}, olga app web cache:1: {container: {resources: {limits: {memory: 200Mi}}}}]
  when: [bob config web BATCH_SIZE 10, wait 10, facts: {CACHE_MB: 400}]
  says: memory

slow-start:
  given: [olga app web slow:1]
  when: [facts: {WARMUP: 300}, bob release web]

nothing-is-wrong:
  when: [bob release web, carol delete pod/web-*]
  after: [meanwhile 5, wait 20]
  state: healthy

# A harmless release meets each of the following faults. The old Pods never start again, and so keep working.
database-turns-read-only:
  given: &migrates [*up, olga app web migrate:1: *database]
  when: [facts: {db.example.net: cannot execute UPDATE in a read-only transaction}, &releases {bob container web: {image: "migrate:2"}}]
  fault: outside

partner-refuses-the-key:
  given: *migrates
  when: [facts: {db.example.net: "The requested URL returned error: 401"}, *releases]
  fault: outside

partner-fails-in-its-own-words:
  given: *migrates
  when: [facts: {db.example.net: "ledger closed, failed"}, *releases]
  fault: (outside)?
  says: ledger closed

cache-server-full:
  given: [*up, olga app web migrate:1: {<<: *database, container: {resources: {limits: {memory: 128Mi}}}}]
  when:
    - facts: {db.example.net: "ResponseError: OOM command not allowed when used memory > 'maxmemory'"}
    - bob container web: {resources: {limits: {memory: 120Mi}}}
  fault: outside

other-credential-rotated:
  given:
    - *up
    - olga create secret/logins: {stringData: {REDIS_PASSWORD: one, SMTP_PASSWORD: two}}
    - olga app web migrate:1: {<<: *database, container: {envFrom: [{configMapRef: {name: web}}, {secretRef: {name: logins}}]}}
  when:
    - facts: {db.example.net: WRONGPASS invalid username-password pair}
    - bob patch secret/logins: {stringData: {SMTP_PASSWORD: three}}
    - bob restart deployment/web
  fault: outside
  unknown: [0, 1, 2]  # only the name of the key shows that it is for another server

# The error has a line, but of a message and not of the file.
message-is-no-json:
  given:
    - olga create configmap/texts: {data: {welcome.txt: hello}}
    - olga app web web:1:
        container: {volumeMounts: [{name: texts, mountPath: /texts}]}
        pod: {volumes: [{name: texts, configMap: {name: texts}}]}
  when:
    - bob patch configmap/texts: {data: {welcome.txt: sale}}
    - wait 20
    - facts: {bug: "JSONDecodeError: Expecting value: line 1 column 1"}
  says: JSONDecodeError

connections-leak-long-after-scaling:
  given: [*up, olga app reports migrate:1: *database, olga app web migrate:1: *database]
  when: [bob scale reports: 3, wait 700, facts: {db.example.net: "FATAL: sorry, too many clients already"}, bob restart deployment/web]
  fault: outside

webhook-server-dies:
  when:
    - bob create validatingwebhookconfiguration/gate:
        webhooks:
          - {name: gate.example.com, clientConfig: {url: "https://192.0.2.9/check"}, sideEffects: None, timeoutSeconds: 2,
             admissionReviewVersions: [v1], rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]}
    - wait 700
    - bob release web
  without: env|restart|pod
  after: [wait 30]
  fault: outside
  repair: bob delete validatingwebhookconfiguration/gate

local-registry-down:
  when: [facts: {pull: "failed to do request: dial tcp 127.0.0.1:5000: connect: connection refused"}, *upgrade]
  fault: outside
