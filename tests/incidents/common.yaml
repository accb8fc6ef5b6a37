# What all incidents share. README.md describes the steps and the instructions.

defaults:
  given: [olga app web web:1]
  before: [wait 20, meanwhile 3]
  works: [up deployment/web 15]
  after: [meanwhile 3, wait 70]
  ask: deployment/web
  state: problem

cluster:
  - wait 3
  - olga create namespace/shop
  - olga create namespace/data
  - harmless:
      - bob label node/n1 rack r7
      - carol taint n2 spot PreferNoSchedule
      - bob create resourcequota/generous: {spec: {hard: {pods: 100}}}
      - carol create limitrange/claims: {spec: {limits: [{type: PersistentVolumeClaim, max: {storage: 1Ti}}]}}
      - carol admit reports-in reports web
      - bob create networkpolicy/batch-offline: {spec: {podSelector: {matchLabels: {app: batch}}, policyTypes: [Egress]}}
      - bob create rolebinding/auditors: {roleRef: {kind: ClusterRole, name: view}, subjects: [{kind: Group, name: auditors}]}

authors:
  ci: {user: "system:serviceaccount:tools:ci", manager: kubectl}
  argo: {user: "system:serviceaccount:argocd:argocd-application-controller", manager: argocd-controller}
  flux: {user: "system:serviceaccount:flux-system:kustomize-controller", manager: kustomize-controller}
  operator: {user: "system:serviceaccount:data:operator", manager: operator}
  ann-helm: {user: ann, manager: helm}
  olga-helm: {user: olga, manager: helm}

macros:
  # NAME IMAGE: a Deployment with a ConfigMap and a Service, and what others may do to them.
  app:
    - $who create configmap/$1:
        metadata: {"...": metadata}
        data: {PORT: "8080", BANNER: hello, LOCALE: en, ADMIN_PORT: "7001", THUMBNAIL_SIZE: "64", MAIL_USER: post, "...": config}
    - $who create service/$1: {spec: {selector: {app: $name}, ports: [{port: 80, targetPort: 8080}]}}
    - $who create deployment/$1:
        metadata: {"...": metadata}
        spec:
          "...": spec
          replicas: 2
          selector: {matchLabels: {app: $name}}
          template:
            metadata: {labels: {app: $name, tier: main}}
            spec:
              "...": pod
              containers:
                - "...": container
                  name: app
                  image: $2
                  env: [{name: RELEASE, value: r1}]
                  envFrom: [{configMapRef: {name: $name}}]
                  readinessProbe: {httpGet: {path: /ready, port: 8080}, periodSeconds: 3}
    - up deployment/$1
    - harmless:
        - bob env $1 RELEASE r${serial}
        - carol env $1 LOG_LEVEL debug
        - carol restart deployment/$1
        - bob config $1 BANNER sale
        - carol config $1 LOCALE de
        - carol config $1 PAGE_SIZE 50
        - bob env $1 CURRENCY EUR
        - bob env $1 HELP_URL https://help.example.org/shop
        - bob label deployment/$1 team checkout
        - carol label service/$1 team checkout
        - bob pod $1: {terminationGracePeriodSeconds: 20}
  # IMAGE: web calls api.
  pair:
    - $who app api $1: $body
    - $who app web caller:1: {config: {BACKEND: "http://api/"}}
  # web calls api, which has the address and password of db from a Secret.
  chain:
    - facts: {word: first}
    - $who create secret/login: {stringData: {PASSWORD: first, BACKEND: "http://db/"}}
    - $who app db guarded:1
    - $who app api relay:1
    - $who container api: {envFrom: [{configMapRef: {name: api}}, {secretRef: {name: login}}]}
    - up deployment/api 150
    - $who app web relay:1: {config: {BACKEND: "http://api/"}}
  # URL: web calls a server outside the cluster.
  client:
    - facts: {db.example.net: up, 192.0.2.9: up}
    - $who app web caller:1: {config: {BACKEND: $1}}

  pod: {$who patch deployment/$1: {spec: {template: {spec: $body}}}}
  container: {$who pod $1: {containers: [{name: app, "...": $body}]}}
  env: {$who container $1: {env: [{name: $2, value: $3}]}}
  config: {$who patch configmap/$1: {data: {$2: $3}}}
  scale: {$who patch deployment/$1: {spec: {replicas: $body}}}
  restart: {$who patch $1: {spec: {template: {metadata: {annotations: {kubectl.kubernetes.io/restartedAt: "${now}"}}}}}}
  label: {$who merge $1: {metadata: {labels: {$2: $3}}}}
  taint: {$who patch node/$1: {spec: {taints: [{key: $2, effect: $3}]}}}
  cordon: {$who patch node/$1: {spec: {unschedulable: true}}}
  drain: [$who cordon $1, $who evict node/$1]
  # Some time after a change, a harmless release starts new Pods.
  release: [meanwhile 1, wait 12, "$who env $1 RELEASE r${serial}"]
  # NAME: ARGUMENTS
  job: {$who create job/$1: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: app, image: "tool:1", args: $body}]}}}}}
  # POLICY APP CALLER
  admit:
    $who create networkpolicy/$1:
      spec: {podSelector: {matchLabels: {app: $2}}, ingress: [{from: [{podSelector: {matchLabels: {app: $3}}}]}]}
  autoscale:
    $who create hpa/$1:
      spec:
        scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: $1}
        minReplicas: 2
        maxReplicas: 4
        metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}]
  # VERB SERVICE
  route:
    $who $1 ingress/shop:
      spec:
        "...": $body
        rules: [{host: shop.example, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: $2, port: {number: 80}}}}]}}]
  # VERB SECONDS
  tls:
    - certificate $2
    - $who $1 secret/tls: {type: kubernetes.io/tls, data: {tls.crt: "${certificate}", tls.key: "${key}"}}
  # KIND PLURAL GROUP
  define:
    - $who create customresourcedefinition/$2.$3:
        spec:
          group: $3
          scope: Namespaced
          names: {kind: $1, plural: $2}
          versions:
            - {name: v1, served: true, storage: true, subresources: {status: {}},
               schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
    - wait 2
  # OBJECT TYPE STATUS REASON: MESSAGE
  report: {$who status $1: {status: {conditions: [{type: $2, status: $3, reason: $4, message: $body, lastTransitionTime: "${now}"}]}}}
  # NAME VERB RESOURCE: VALIDATION
  forbid:
    - $who create validatingadmissionpolicy/$1:
        spec:
          matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [$2], resources: [$3]}]}
          validations: [$body]
    - $who create validatingadmissionpolicybinding/$1: {spec: {policyName: $1, validationActions: [Deny]}}

images:
  web:1: &web
    - &hello {print: "starting release ${RELEASE}"}
    - &port {check: "${PORT}", is: '\d+', error: 'fatal: cannot listen on "${PORT}"'}
    - &listen {listen: "${PORT}", password: "${REQUIRED_PASSWORD}"}
    - {check: "${bug}", is: "", every: 1, error: "${bug}"}
  web:2: *web
  web:broken: [*hello, {check: "", is: never, error: "panic: assignment to entry in nil map"}]
  web:incomplete: [{check: "", is: never, error: "ModuleNotFoundError: No module named 'tax'"}]
  web:signing: [{check: "${SIGNING_KEY}", is: .+, error: "KeyError: 'SIGNING_KEY'"}]
  linked:1: [{check: "${CACHE_PORT}", is: '\d*', error: "ValueError: invalid literal for int(): '${CACHE_PORT}'"}, *listen]
  silent:1: [{check: "${PORT}", is: '\d+', error: ""}, *listen]
  slow:1: [*hello, {sleep: "${WARMUP}"}, *listen]
  file:1: &file [*hello, {read: /etc/app/app.conf}, *port, *listen]
  file:2: *file
  flags:1:
    - *listen
    - {read: /etc/app/app.conf, every: 2}
    - {check: "${PRICING}", is: classic, every: 2, error: "pricing engine ${PRICING} is not implemented"}
  cache:1: [*hello, {memory: "${CACHE_MB}", every: 1}, *listen]
  preload:1: &preload [*hello, {memory: "${PRELOAD_ITEMS}", every: 1}, *listen]
  preload:2: *preload
  busy:1: [*listen, {cpu: "${load}", every: 1}]
  caller:1: &caller
    - *hello
    - &call {call: "${BACKEND}", password: "${PASSWORD}", every: 2, error: 'Get "${BACKEND}": ${error}'}
    - *listen
  caller:2: *caller
  # It is ready for a while before its first request.
  lazy:1: [*hello, *listen, {sleep: 8}, *call]
  # It stays up, and fails its probe.
  patient:1: &patient [*hello, *listen, {<<: *call, retry: true}]
  patient:2: *patient
  # It stays ready, and answers with an error if its own call fails.
  relay:1: [*hello, *listen, {<<: *call, every: 1, relay: true}]
  guarded:1: [{listen: "${PORT}", password: "${word}", every: 1}, {check: "${db-answer}", is: "", every: 1, error: "${db-answer}", relay: true}]
  strict:1: [*listen, {read: /etc/app/app.conf, every: 1}, {check: "${STRICT}", is: "off", every: 1, error: "error: not serving", retry: true}]
  terse:1: [{<<: *call, error: "startup check failed"}, *listen]
  # It needs its backend only to start.
  migrate:1: &migrate [*hello, {<<: *call, every: 0}, *listen]
  migrate:2: *migrate
  sync:1: [*hello, {list: configmaps, every: 4}, *listen]
  watcher:1: [*hello, *listen, {list: configmaps, every: 4, retry: true}]
  await:1: [{<<: *call, retry: true}, {exit: 0}]
  task:1: [*call, {exit: 0}]
  tool:1: [{sleep: 2}, {exit: 0}]
  # It checks a fact only when it starts.
  picky:1: [{check: "${obstacle}", is: "", error: "${obstacle}"}, *listen]
  mailer:1: [{check: "${SMTP_URL}", is: .+, error: "KeyError: SMTP_URL"}, {sleep: 40}, *listen]
  store:1: [*listen, {check: "${trouble}", is: "", every: 1, error: "${trouble}"}]
  shell:1: [{check: "${run}", is: serve, error: ""}, *listen]
