{{- $keycloak := .Values.keycloak }}
apiVersion: v1
kind: Secret
metadata: {name: keycloak}
stringData: {{ toJson $keycloak.secrets }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: keycloak}
spec:
  selector: {matchLabels: {app: keycloak}}
  template:
    metadata:
      labels: {app: keycloak}
      annotations: {checksum/secrets: {{ toJson $keycloak.secrets | sha256sum }}}
    spec:
      enableServiceLinks: false
      containers:
        - name: keycloak
          image: {{ $keycloak.image }}
          args: {{ toJson $keycloak.args }}
          env: [{{ range $name, $value := $keycloak.env }}{name: {{ $name }}, value: {{ quote $value }}}, {{ end }}]
          envFrom: [{secretRef: {name: keycloak}}]
          startupProbe: {{ toJson $keycloak.startupProbe }}
          readinessProbe: {{ toJson $keycloak.readinessProbe }}
          livenessProbe: {{ toJson $keycloak.livenessProbe }}
          resources: {{ toJson $keycloak.resources }}
