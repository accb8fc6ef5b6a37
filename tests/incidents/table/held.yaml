# Something waits, or has been switched off. What may be intended has the state `healthy`.

rollout-paused:
  when: [ann patch deployment/web: {spec: {paused: true}}, bob release web]
  after: &soon [meanwhile 3, wait 15]
  state: healthy
  cause: ann deployment/web
  says: paused

scaled-to-zero:
  when: [bob scale web: 3, ann scale web: 0]
  after: *soon
  state: healthy
  cause: ann deployment/web
  says: scaled to zero
  healed: until deployment/web /status/readyReplicas 3

scheduling-gate-added:
  when: [ann pod web: {schedulingGates: [{name: example.com/approval}]}]
  after: *soon
  state: healthy
  cause: ann deployment/web
  says: example.com/approval

resize-exceeds-the-node:
  given:
    - olga app web web:1
    - olga create pod/report: {spec: {containers: [{name: app, image: "web:1", env: [{name: PORT, value: "8080"}], resources: {requests: {cpu: 100m}}}]}}
  when: [ann resize pod/report: {spec: {containers: [{name: app, resources: {requests: {cpu: "900"}}}]}}]
  after: *soon
  ask: pod/report
  state: healthy
  cause: ann pod/report
  says: can't happen
  healed: until pod/report /spec/containers/0/resources/requests/cpu 100m

readiness-gate-added:
  when: [ann pod web: {readinessGates: [{conditionType: example.com/registered}]}]
  after: *soon
  cause: ann deployment/web
  says: readiness gate

scheduler-misspelled:
  when: [ann pod web: {schedulerName: packer}]
  after: *soon
  cause: ann deployment/web
  says: scheduler packer

daemons-lose-their-label:
  given:
    - olga label node/n1 logs kept
    - olga create daemonset/agent:
        spec:
          selector: {matchLabels: {app: agent}}
          template:
            metadata: {labels: {app: agent}}
            spec: {nodeSelector: {logs: kept}, containers: [{name: app, image: "web:1", args: [--PORT=80]}]}
  works: until daemonset/agent /status/numberReady 1
  when: [ann label node/n1 logs dropped]
  after: *soon
  ask: daemonset/agent
  state: healthy
  cause: ann node/n1

cronjob-suspended:
  given: &cron
    - olga create cronjob/report:
        spec:
          schedule: "* * * * *"
          concurrencyPolicy: Forbid
          jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: app, image: "await:1", args: ["--BACKEND=http://db.example.net/"]}]}}}}
    - facts: {db.example.net: up}
  works: &reports [until cronjob/report /status/lastSuccessfulTime .+Z.*]
  when: [ann patch cronjob/report: {spec: {suspend: true}}]
  after: *soon
  ask: cronjob/report
  state: healthy
  cause: ann cronjob/report
  healed: until cronjob/report /spec/suspend false

cronjob-run-hangs:
  given: *cron
  works: *reports
  when: [bob patch cronjob/report: {spec: {successfulJobsHistoryLimit: 5}}, facts: {db.example.net: i/o timeout}, wait 70]
  ask: cronjob/report
  state: healthy
  says: skips runs

cronjob-image-mistyped:
  given: *cron
  works: *reports
  when: [&mistype {ann patch cronjob/report: {spec: {jobTemplate: {spec: {template: {spec: {containers: [{name: app, image: "await:9"}]}}}}}}}, wait 70]
  ask: cronjob/report
  cause: ann cronjob/report
  says: delete job/report-
  healed: [olga status cronjob/report: {status: {lastSuccessfulTime: null}}, until cronjob/report /status/lastSuccessfulTime 2.*]

cronjob-image-corrected:
  given: *cron
  works: *reports
  when: [*mistype, wait 70, ann patch cronjob/report: {spec: {jobTemplate: {spec: {template: {spec: {containers: [{name: app, image: "await:1"}]}}}}}}]
  ask: cronjob/report
  cause: ann cronjob/report
  advice: delete job/report-

ingress-class-misspelled:
  given:
    - olga app web web:1
    - olga create ingressclass/main: {spec: {controller: example.com/ingress}}
    - olga route create web: {ingressClassName: main}
  when: [ann patch ingress/shop: {spec: {ingressClassName: edge}}, bob label ingress/shop team checkout]
  after: *soon
  ask: ingress/shop
  cause: ann ingress/shop
  healed: until ingress/shop /spec/ingressClassName main

ingress-class-deleted-beside-dead-backend:
  given:
    - olga app web web:1
    - olga create ingressclass/main: {spec: {controller: example.com/ingress}}
    - olga route create web: {ingressClassName: main}
  when: [bob delete deployment/web, wait 90, ann delete ingressclass/main]
  after: *soon
  ask: ingress/shop
  cause: ann ingressclass/main
  healed: until ingressclass/main /spec/controller example.com/ingress

balancer-without-provider:
  when: [ann patch service/web: {spec: {type: LoadBalancer, loadBalancerClass: example.com/edge}}]
  after: *soon
  ask: service/web
  state: healthy
  cause: ann service/web
  says: no address
  healed: until service/web /spec/type ClusterIP

statefulset-partition-left:
  given: &members
    - facts: {db.example.net: up}
    - olga create statefulset/db:
        spec:
          replicas: 2
          selector: {matchLabels: {app: db}}
          template: {metadata: {labels: {app: db}}, spec: {containers: [{name: app, image: "patient:1", args: [--PORT=80, "--BACKEND=http://db.example.net/"], readinessProbe: {httpGet: {path: /ready, port: 80}, periodSeconds: 2}}]}}
  works: &both until statefulset/db /status/readyReplicas 2
  when:
    - ann patch statefulset/db: {spec: {updateStrategy: {rollingUpdate: {partition: 2}}}}
    - &update {bob patch statefulset/db: {spec: {template: {spec: {containers: [{name: app, env: [{name: RELEASE, value: r2}]}]}}}}}
  after: *soon
  ask: statefulset/db
  state: healthy
  cause: ann statefulset/db
  healed: until statefulset/db /status/updatedReplicas 2

statefulset-waits-for-old-pod:
  given: *members
  works: *both
  when: [facts: {db.example.net: i/o timeout}, wait 20, *update]
  after: *soon
  ask: statefulset/db
  fault: (outside)?
  says: rollout waits for pod/db-0

hpa-target-misspelled:
  given: &scaled [facts: {load: 40}, olga app web busy:1: {container: {resources: {requests: {cpu: 100m}}}}, olga autoscale web]
  when: [ann patch hpa/web: {spec: {scaleTargetRef: {name: wbe}}}, bob patch hpa/web: {spec: {maxReplicas: 5}}]
  after: *soon
  ask: hpa/web
  cause: ann horizontalpodautoscaler/web
  healed: until hpa/web /status/conditions/0/status True

hpa-unknown-metric:
  given: *scaled
  when: [wait 40, ann merge hpa/web: {spec: {metrics: [{type: Pods, pods: {metric: {name: queue_depth}, target: {type: AverageValue, averageValue: "5"}}}]}}]
  without: env|restart|pod  # new Pods lack metrics too
  cause: ann horizontalpodautoscaler/web
  healed: until hpa/web /status/conditions .*ValidMetricFound.*

hpa-request-lowered:
  given: *scaled
  when: [ann container web: {resources: {requests: {cpu: 10m}}}, bob patch hpa/web: {spec: {maxReplicas: 5}}, wait 60]
  cause: ann deployment/web
  healed: until hpa/web /status/currentMetrics/0/resource/current/averageUtilization [34].

second-budget-blocks-drain:
  given: [olga app web web:1, olga create pdb/web: {spec: {maxUnavailable: 50%, selector: {matchLabels: {app: web}}}}]
  when: [ann create pdb/all: {spec: {maxUnavailable: 1, selector: {}}}, wait 2, node with web, "bob drain ${node}"]
  after: *soon
  without: env|restart|pod|taint
  cause: ann poddisruptionbudget/all
  healed: empty ${node}

priority-raised:
  given:
    - olga app web web:1: {container: &large {resources: {requests: {cpu: 2500m}}}}
    - olga create priorityclass/urgent: {value: 1000}
    - olga app data/train web:1: {spec: {replicas: 1, strategy: {type: Recreate}}, container: *large}
  when: [bob scale data/train: 3, wait 10, ann pod data/train: {priorityClassName: urgent}]
  without: env|restart|pod
  cause: ann deployment/train
  advice: scale deployment/train -n data down
  repair: [olga scale data/train: 1]

operator-stopped-before-deletion:
  given:
    - olga create serviceaccount/data/operator
    - olga app data/operator web:1: {pod: {serviceAccountName: operator}}
    - olga create configmap/lease
    - operator merge configmap/lease: {metadata: {finalizers: [example.com/release]}}
  works: until deployment/data/operator /status/readyReplicas 2
  when: [ann scale data/operator: 0, bob delete configmap/lease]
  ask: configmap/lease
  cause: ann deployment/operator

webhook-without-service:
  when:
    - ann create validatingwebhookconfiguration/gate:
        webhooks:
          - {name: gate.example.com, clientConfig: {service: {namespace: data, name: gate}}, sideEffects: None, timeoutSeconds: 2,
             admissionReviewVersions: [v1], rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]}
    - carol patch validatingwebhookconfiguration/gate: {webhooks: [{name: gate.example.com, timeoutSeconds: 3}]}
    - bob release web
  after: *soon
  cause: ann validatingwebhookconfiguration/gate
  advice: delete validatingwebhookconfiguration/gate
  repair: ann delete validatingwebhookconfiguration/gate # an undo would delete carol's change too

custom-object-fails-by-itself:
  given:
    - olga define Backup backups example.com
    - olga create backup/nightly: {spec: {ttl: 24h}}
    - &completes {operator status backup/nightly: {status: {phase: Completed}}}
  works: until backup/nightly /status/phase Completed
  when:
    - carol merge backup/nightly: {spec: {ttl: 48h}}
    - operator status backup/nightly: {status: {phase: PartiallyFailed, failureReason: a snapshot was lost}}
  after: *soon
  ask: backup/nightly
  says: a snapshot was lost
  repair: *completes
