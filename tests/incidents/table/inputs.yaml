# A change of a workload, or of what it reads.

bad-variable:
  when: [ann env web PORT http]
  cause: ann deployment/web

bad-argument:
  given: [olga app web web:1: {container: {args: [--PORT=8080]}}]
  when: [ann container web: {args: [--PORT=80a0]}]
  cause: ann deployment/web

broken-release:
  when: [ann container web: {image: "web:broken"}]
  cause: ann deployment/web

image-typo:
  when: [ann container web: {image: "web:22"}]
  cause: ann deployment/web
  proven: true

wrong-binary:
  when: [ann container web: {command: [/bin/geo]}]
  cause: ann deployment/web

probe-path:
  when: [ann container web: {readinessProbe: {httpGet: {path: /healthz}}}, bob release web]
  cause: ann deployment/web

liveness-too-early:
  given: [olga app web slow:1: {config: {WARMUP: "15"}}]
  when: [ann container web: {livenessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}}]
  cause: ann deployment/web

port-moved-probe-stayed:
  when: [ann config web PORT 9090, ann restart deployment/web]
  cause: ann configmap/web

two-teams:
  given:
    - olga create configmap/network: {data: {PORT: "8080"}}
    - olga app web web:1: {config: {PORT: null}, container: {envFrom: [{configMapRef: {name: network}}, {configMapRef: {name: web}}]}}
  when: ["ann config network PORT tcp://8080", bob config web BANNER winter, carol restart deployment/web]
  cause: ann configmap/network

silent-crash:
  given: [olga app web silent:1]
  when: [ann config web PORT http, bob config web LOCALE fr, carol restart deployment/web]
  cause: ann configmap/web
  unknown: [0, 1, 2]  # two values changed at once, and the program prints nothing

old-configmap:
  given:
    - &file {olga create configmap/conf: {data: {app.conf: "PORT=8080\nPRICING=classic"}}}
    - olga app web file:1: &mounted
        container: {volumeMounts: [{name: conf, mountPath: /etc/app}]}
        pod: {volumes: [{name: conf, configMap: {name: conf}}]}
    - olga create configmap/notes
  when:
    - ann patch configmap/conf: {data: {app.conf: "PORT = 8080"}}
    - repeat 40: bob config notes count ${serial}
    - bob release web
  cause: ann configmap/conf

file-renamed:
  given: [*file, olga app web file:1: *mounted]
  when: [ann patch configmap/conf: {data: {app.conf: null, app.ini: PORT=8080}}, bob release web]
  cause: ann configmap/conf

# The program reloads the file, so having started earlier is no alibi.
feature-flag:
  given: [*file, olga app web flags:1: *mounted]
  when: [ann patch configmap/conf: {data: {app.conf: "PORT=8080\nPRICING=dynamic"}}]
  cause: ann configmap/conf

configmap-deleted:
  when: [ann delete configmap/web, bob release web]
  cause: ann configmap/web
  proven: true

secret-key-renamed:
  given:
    - olga create secret/login: {stringData: {token: abc}}
    - olga app web web:1: {container: {env: [{name: TOKEN, valueFrom: {secretKeyRef: {name: login, key: token}}}]}}
    - harmless: [bob patch secret/login: {stringData: {note: rotated}}]
  when: [ann patch secret/login: {data: {token: null, api-token: YWJj}}, bob release web]
  cause: ann secret/login

pull-secret-deleted:
  given:
    - facts: {registry-password: sesame}
    - olga create secret/registry:
        type: kubernetes.io/dockerconfigjson
        stringData: {.dockerconfigjson: '{"auths":{"docker.io":{"username":"shop","password":"sesame"}}}'}
    - olga app web web:1: {pod: {imagePullSecrets: [{name: registry}]}}
  when: [ann delete secret/registry, wait 10, bob container web: {image: "web:2"}]
  cause: ann secret/registry

memory-limit-lowered:
  given: &cache [olga app web cache:1: {config: {CACHE_MB: "100"}, container: {resources: {limits: {memory: 256Mi}}}}]
  when: [ann container web: {resources: {limits: {memory: 64Mi}}}]
  cause: ann deployment/web

cache-enlarged:
  given: *cache
  when: [ann config web CACHE_MB 900, ann restart deployment/web]
  cause: ann configmap/web
  unknown: [2]  # the new Pods are also the first to read another setting

limit-range:
  given: [olga app web cache:1: {config: {CACHE_MB: "48"}}]
  when: [ann create limitrange/defaults: {spec: {limits: [{type: Container, default: {memory: 24Mi}}]}}, bob release web]
  cause: ann limitrange/defaults

root-forbidden:
  when: [ann pod web: {securityContext: {runAsNonRoot: true}}]
  cause: ann deployment/web

claim-missing:
  when:
    - ann pod web:
        volumes: [{name: uploads, persistentVolumeClaim: {claimName: uploads}}]
        containers: [{name: app, volumeMounts: [{name: uploads, mountPath: /uploads}]}]
  cause: ann deployment/web

second-mistake:
  when: [bob container web: {image: "web:22"}, wait 20, bob container web: {image: "web:2"}, up deployment/web 15, ann env web PORT http]
  cause: ann deployment/web

workload-deleted:
  when: [ann delete deployment/web]
  after: [meanwhile 3, wait 10]
  state: gone
  cause: ann deployment/web

# The error settles which of two changes did the harm.
release-lacks-module:
  when: [bob config web LOCALE fr, ann container web: {image: "web:incomplete"}]
  cause: ann deployment/web

release-needs-variable:
  when: [bob config web LOCALE fr, ann container web: {image: "web:signing"}]
  cause: ann deployment/web

error-names-the-line:
  given: [*file, olga app web file:1: *mounted]
  when: [ann patch configmap/conf: {data: {app.conf: "PORT=8080\nPRICING=classic\n<<<<<<< HEAD"}}, bob container web: {image: "file:2"}]
  cause: ann configmap/conf
  says: line 3, where

number-multiplied:
  given: [olga app web preload:1: {config: {PRELOAD_ITEMS: "10"}, container: {resources: {limits: {memory: 256Mi}}}}]
  when: [ann config web PRELOAD_ITEMS 2000, bob container web: {image: "preload:2"}]
  cause: ann configmap/web
  unknown: [0, 1, 2]  # the new image may need more memory too

# Nobody may be blamed while the repaired Pod starts.
repair-is-under-way:
  given: [olga app api web:1]
  works: [up deployment/api 15]
  when:
    - olga create deployment/web:
        spec:
          strategy: {type: Recreate}
          selector: {matchLabels: {app: web}}
          template:
            metadata: {labels: {app: web}}
            spec: {containers: [{name: app, image: "mailer:1", args: [--PORT=8080], readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}}]}
    - until pod/web-* /status/containerStatuses/0/restartCount 2
    - bob env web SMTP_URL smtp://mail
  after: [wait 14]
  without: (env|restart|pod) \S*web  # a new Pod has no problem yet
  healed: up deployment/web

mistake-repeated:
  given: [olga app web web:1: {spec: {strategy: {type: Recreate}}}]
  when:
    - &mistake ann env web PORT http
    - wait 20
    - ann container web: {env: [{name: PORT, $patch: delete}]}
    - up deployment/web 20
    - *mistake
  cause: ann deployment/web

mistake-repeated-between-two-starts:
  when: [ann config web PORT http, ann restart deployment/web, wait 45, ann config web PORT 8080, wait 3, ann config web PORT http]
  after: [wait 5]
  without: env|restart|pod
  cause: ann configmap/web

# Without a probe, the new Pod replaces the old one before it ends.
command-exits-silently:
  given: &shell
    - olga app api web:1
    - olga app web shell:1: {config: {BACKEND: "http://api/"}, container: {args: [--run=serve], readinessProbe: null}}
  when: [&exits {ann container web: {args: [--run=exit 1]}}]
  cause: ann deployment/web

command-exits-after-earlier-undo:
  given: *shell
  when: [bob container web: {args: [--run=srve]}, wait 20, bob container web: {args: [--run=serve]}, wait 5, bob restart deployment/web, up deployment/web 30, *exits]
  cause: ann deployment/web

sidecar-takes-the-port:
  given: [olga app web picky:1]
  when:
    - carol config web ROWS_SHOWN 30
    - - facts: {obstacle: "OSError: [Errno 98] Address already in use"}
      - ann pod web: {containers: [{name: exporter, image: "web:1", args: [--PORT=8080]}]}
      - whenever deployment/web /spec/template/spec/containers/1 null: {facts: {obstacle: ""}}
  cause: ann deployment/web

# Compose gives an image's name new content, and only an annotation shows that.
release-behind-an-annotation:
  given: [olga app web picky:1]
  when:
    - - facts: {obstacle: bad}
      - ann patch deployment/web: {spec: {template: {metadata: {annotations: {kubus.io/compose-inputs: "sha256:02"}}}}}
  cause: ann deployment/web
  unknown: [0, 1, 2]  # the record doesn't show what the annotation stands for

mounted-flag-fails-readiness:
  given:
    - olga create configmap/flags: {data: {app.conf: "STRICT=off"}}
    - olga app web strict:1:
        container: {volumeMounts: [{name: flags, mountPath: /etc/app}]}
        pod: {volumes: [{name: flags, configMap: {name: flags}}]}
  when: [ann config flags app.conf STRICT=on, wait 20]
  cause: ann configmap/flags
