apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: gitea}
spec: {storageClassName: snapshots, accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}
---
{{- $gitea := .Values.gitea }}
apiVersion: v1
kind: Secret
metadata: {name: gitea}
stringData:
  username: {{ $gitea.admin.username | quote }}
  password: {{ $gitea.admin.password | quote }}
  app.ini: |
    {{- range $section, $settings := $gitea.config }}
    [{{ $section }}]
    {{- range $name, $value := $settings }}
    {{ $name }} = {{ $value }}
    {{- end }}
    {{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: gitea}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: gitea}}
  template:
    metadata:
      labels: {app: gitea}
      annotations: {checksum/config: {{ list $gitea.config $gitea.admin | toJson | sha256sum }}}
    spec:
      securityContext: {fsGroup: 1000}
      initContainers:
        - name: configure
          image: {{ $gitea.image }}
          # Gitea adds the tokens that it generates to its configuration, so it gets a copy.
          command:
            - sh
            - -ec
            - |
              cat /secret/app.ini >/data/app.ini
              gitea -c /data/app.ini migrate
              gitea -c /data/app.ini admin user list --admin | grep -qw "$(cat /secret/username)" ||
                gitea -c /data/app.ini admin user create --admin --username "$(cat /secret/username)" --password "$(cat /secret/password)" \
                  --email admin@gitea.test --must-change-password=false
          env: &env [{{ range $name, $value := $gitea.env }}{name: {{ $name }}, value: {{ quote $value }}}, {{ end }}]
          volumeMounts: [{name: data, mountPath: /data}, {name: secret, mountPath: /secret}]
      containers:
        - name: gitea
          image: {{ $gitea.image }}
          args: [-c, /data/app.ini, web]
          env: *env
          readinessProbe: {{ toJson $gitea.readinessProbe }}
          livenessProbe: {{ toJson $gitea.livenessProbe }}
          resources: {{ toJson $gitea.resources }}
          volumeMounts: [{name: data, mountPath: /data}]
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: gitea}}
        - {name: secret, secret: {secretName: gitea}}
