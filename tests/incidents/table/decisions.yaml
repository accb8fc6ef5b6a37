# Scheduling, quotas, admission and permissions: decisions that can be repeated without a suspect.

node-taint:
  given: &pool [olga label node/n1 pool shop, olga app web web:1: {pod: {nodeSelector: {pool: shop}}}]
  when: [ann taint n1 maintenance NoSchedule, wait 2, bob taint n3 gpu NoSchedule, bob label node/n1 room b, carol restart deployment/web]
  after: &soon [meanwhile 3, wait 20]
  cause: ann node/n1
  proven: true

taint-evicts:
  given: *pool
  when: [ann taint n1 retired NoExecute, bob cordon n3]
  after: *soon
  cause: ann node/n1
  proven: true

node-label-removed:
  given: *pool
  when: [ann patch node/n1: {metadata: {labels: {pool: null}}}, bob label node/n2 pool batch, bob release web]
  after: *soon
  cause: ann node/n1

selector-without-node:
  when: [ann pod web: {nodeSelector: {disk: nvme}}, bob cordon n3]
  after: *soon
  cause: ann deployment/web
  proven: true

request-too-large:
  when: [ann container web: {resources: {requests: {cpu: 50}}}, bob taint n3 gpu NoSchedule]
  after: *soon
  cause: ann deployment/web
  proven: true

anti-affinity:
  given:
    - olga app web web:1:
        pod:
          affinity:
            podAntiAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}
  when: [bob release web, [up deployment/web 15, node without web, "ann cordon ${node}"], bob release web]
  after: *soon
  without: taint
  cause: ann node/${node}

rollout-without-a-spare-node:
  given:
    - olga label node/n1 pool small
    - olga label node/n2 pool small
    - olga app web web:1:
        pod:
          nodeSelector: {pool: small}
          affinity:
            podAntiAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}
  before: [wait 20]
  when: [ann env web RELEASE r2]
  without: env|restart|pod  # any rollout would be the cause
  after: [wait 20]
  cause: ann deployment/web
  says: no room beside the old

scaled-beyond-capacity:
  given: [&large {olga app web web:1: {container: {resources: {requests: {cpu: 2500m}}}}}]
  when: [ann scale web: 5]
  after: *soon
  cause: ann deployment/web

priority-preemption:
  given:
    - *large
    - olga create priorityclass/urgent: {value: 1000}
    - olga app data/train web:1: {spec: {replicas: 1}, pod: {priorityClassName: urgent}, container: {resources: {requests: {cpu: 2500m}}}}
  when: [ann scale data/train: 3]
  without: env|restart|pod  # there is no room for a rollout
  cause: ann deployment/train
  says: (?i)preempt

quota-lowered:
  given: &quota
    - olga create resourcequota/team: {spec: {hard: {pods: 6, services: 5}}}
    - olga app web web:1
  when: [ann patch resourcequota/team: {spec: {hard: {pods: 2}}}, bob patch resourcequota/team: {spec: {hard: {services: 4}}}, bob release web]
  after: *soon
  cause: ann resourcequota/team
  proven: true

quota-used-by-neighbour:
  given: [*quota, olga app batch web:1: {spec: {replicas: 1}}]
  when: [ann scale batch: 4, wait 5, bob release web]
  without: (env|pod|restart) \S*batch|pod-  # its rollout would free a place, and another Pod would take one
  after: *soon
  cause: ann deployment/batch

quota-needs-requests:
  when: [ann create resourcequota/compute: {spec: {hard: {requests.cpu: 8}}}, bob release web]
  after: *soon
  cause: ann resourcequota/compute

pod-security-enforced:
  when: [ann label namespace/shop pod-security.kubernetes.io/enforce restricted, bob label namespace/shop team checkout, bob release web]
  after: *soon
  cause: ann namespace/shop

admission-policy:
  when: [ann forbid owners CREATE pods: {expression: "'owner' in object.metadata.labels", message: Pods need an owner}, bob release web]
  after: *soon
  cause: ann validatingadmissionpolicy(binding)?/owners
  live: the proof is a dry run

rbac-binding-removed:
  given: &account
    - olga create serviceaccount/sync
    - olga create role/reader: {rules: [{apiGroups: [""], resources: [configmaps], verbs: [get, list]}]}
    - olga create rolebinding/sync-reads: {roleRef: {kind: Role, name: reader}, subjects: [{kind: ServiceAccount, name: sync}]}
    - olga create role/events: {rules: [{apiGroups: [""], resources: [events], verbs: [create]}]}
    - olga create rolebinding/sync-events: {roleRef: {kind: Role, name: events}, subjects: [{kind: ServiceAccount, name: sync}]}
    - olga app web sync:1: {pod: {serviceAccountName: sync}}
  when: [ann delete rolebinding/sync-reads, bob delete rolebinding/sync-events]
  cause: ann rolebinding/sync-reads
  proven: true

rbac-verb-removed:
  given: *account
  when: [bob delete role/events, ann patch role/reader: {rules: [{apiGroups: [""], resources: [configmaps], verbs: [get]}]}]
  cause: ann role/reader
  proven: true

account-deleted:
  given: [olga create serviceaccount/web, olga app web web:1: {pod: {serviceAccountName: web}}]
  when: [ann delete serviceaccount/web, bob release web]
  after: *soon
  cause: ann serviceaccount/web
