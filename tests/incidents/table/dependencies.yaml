# The caller fails, and the change is somewhere behind it.

dependency-scaled-to-zero:
  given: &pair [olga pair web:1]
  when: [ann scale api: 0]
  cause: ann deployment/api

target-port:
  given: *pair
  when: [ann patch service/api: {spec: {ports: [{port: 80, targetPort: 9090}]}}]
  cause: ann service/api

service-port:
  given: *pair
  when: [ann merge service/api: {spec: {ports: [{port: 8000, targetPort: 8080}]}}]
  cause: ann service/api

service-deleted:
  given: *pair
  when: [bob release web, up deployment/web 15, ann delete service/api]
  cause: ann service/api

service-selector:
  given: *pair
  when: [ann patch service/api: {spec: {selector: {app: api-v2}}}]
  cause: ann service/api

backend-deleted:
  given: *pair
  when: [ann delete deployment/api]
  cause: ann deployment/api

backend-relabelled:
  given: [*pair, olga patch service/api: {spec: {selector: {tier: main}}}]
  when: [ann patch deployment/api: {spec: {template: {metadata: {labels: {tier: backend}}}}}]
  cause: ann deployment/api

backend-misconfigured:
  given: [olga pair web:1: &recreated {spec: {replicas: 1, strategy: {type: Recreate}}}]
  when: [ann config api PORT http, bob release api]
  cause: ann configmap/api

backend-address-typo:
  given: *pair
  when: ["ann config web BACKEND http://apj/", bob release web]
  cause: ann configmap/web

backend-in-other-namespace:
  given: &remote
    - olga app data/db web:1: *recreated
    - olga app web caller:1: {config: {BACKEND: "db.data.svc.cluster.local:80"}}
  when: [ann container data/db: {image: "web:broken"}]
  cause: ann deployment/db

chain-of-three:
  given: [olga app data/db web:1, olga pair patient:1: {config: {BACKEND: "db.data:80"}}]
  when: [ann scale data/db: 0]
  cause: ann deployment/db

caller-names-no-address:
  given: [olga app api web:1, olga app web terse:1: {config: {BACKEND: "http://api/"}}]
  when: [ann scale api: 0]
  cause: ann deployment/api

# web names a Service that bob has switched off, and never needed it.
optional-backend-is-down:
  given: [olga app tracing web:1, olga app web web:1: {config: {TRACING: "http://tracing/"}}]
  when: [bob scale tracing: 0, wait 30, ann container web: {image: "web:broken"}]
  cause: ann deployment/web
  unknown: [1]  # web might need that Service only to start

secret-one-side:
  given: &passwords
    - olga create secret/db-auth: {stringData: {password: old}}
    - olga create secret/web-db: {stringData: {password: old}}
    - olga app db web:1: {container: {env: [{name: REQUIRED_PASSWORD, valueFrom: {secretKeyRef: {name: db-auth, key: password}}}]}}
    - olga app web caller:1:
        config: {BACKEND: "http://db/"}
        container: {env: [{name: PASSWORD, valueFrom: {secretKeyRef: {name: web-db, key: password}}}]}
  when: [ann patch secret/db-auth: {stringData: {password: new}}, ann restart deployment/db]
  cause: ann secret/db-auth

secret-client-side:
  given: *passwords
  when: [ann patch secret/web-db: {stringData: {password: new}}, bob release web]
  cause: ann secret/web-db

policy-on-backend:
  given: *pair
  when: [ann admit api-in api frontend]
  cause: ann networkpolicy/api-in

policy-in-other-namespace:
  given: *remote
  when: [ann admit data/db-in db web]
  cause: ann networkpolicy/db-in

allowing-policy-deleted:
  given: [olga admit from-web api web, bob admit from-reports api reports, *pair]
  when: [ann delete networkpolicy/from-web]
  cause: ann networkpolicy/from-web

namespace-label-removed:
  given:
    - olga label namespace/shop database allowed
    - olga create networkpolicy/data/clients:
        spec: {podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {database: allowed}}}]}]}
    - *remote
  when: [ann patch namespace/shop: {metadata: {labels: {database: null}}}]
  cause: ann namespace/shop

# It looks like an outage of the database.
egress-denied:
  given: [olga client db.example.net:5432]
  when: [ann create networkpolicy/lockdown: {spec: {podSelector: {}, policyTypes: [Egress], egress: [{ports: [{port: 53, protocol: UDP}]}]}}]
  cause: ann networkpolicy/lockdown

outside-address-typo:
  given: [olga client db.example.net:5432]
  when: [ann config web BACKEND db.exmaple.net:5432, bob release web]
  cause: ann configmap/web

ingress-wrong-service:
  given: [olga app web web:1, olga route create web]
  when: [ann route patch web-v2, bob label ingress/shop team checkout]
  ask: ingress/shop
  cause: ann ingress/shop
  healed: until ingress/shop /spec/rules/0/http/paths/0/backend/service/name web

ingress-expired-certificate:
  given:
    - olga app web web:1
    - olga tls create 9000000
    - facts: {valid: "${certificate}"}
    - olga route create web: {tls: [{hosts: [shop.example], secretName: tls}]}
  when: [ann tls patch -60, bob label secret/tls team checkout]
  ask: ingress/shop
  cause: ann secret/tls
  live: an export lacks the certificate
  healed: until secret/tls /data/tls.crt \Q${valid}\E

# The program stays up, and only its log names the refusal.
role-revoked-under-running-pods:
  given:
    - olga create role/reader: {rules: [{apiGroups: [""], resources: [configmaps], verbs: [get, list]}]}
    - olga create rolebinding/reader: {roleRef: {kind: Role, name: reader}, subjects: [{kind: ServiceAccount, name: default, namespace: shop}]}
    - olga app web watcher:1
  when: [ann merge role/reader: {rules: [{apiGroups: [""], resources: [configmaps], verbs: [get]}]}]
  cause: ann role/reader

service-variable-shadows-setting:
  given: [olga app web linked:1]
  when: [ann create service/cache: {spec: {selector: {app: cache}, ports: [{port: 6379}]}}, bob release web]
  cause: ann service/cache
  says: It deletes service/cache

neighbour-takes-all-connections:
  given:
    - facts: {db.example.net: up}
    - olga app reports migrate:1: &database {config: {BACKEND: "db.example.net:5432"}}
    - olga app web migrate:1: *database
  when:
    - - ann scale reports: 4
      - up deployment/reports
      - facts: {db.example.net: "FATAL: sorry, too many clients already"}
    - whenever deployment/reports /spec/replicas 2: {facts: {db.example.net: up}}
    - bob release web
  cause: ann deployment/reports
