# Copy this into a chart's folder templates/. The upgrade then fails if `kubus check` finds it bad (docs/reference/pipelines.md).
# Helm creates the account again before each upgrade, which shows the check where the upgrade starts and who makes it.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "{{ .Release.Name }}-check"
  annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-weight: "-100"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "{{ .Release.Name }}-check"
  annotations: {helm.sh/hook: pre-upgrade}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, name: "{{ .Release.Name }}-check", namespace: "{{ .Release.Namespace }}"}]
---
apiVersion: batch/v1
kind: Job
metadata:
  name: "{{ .Release.Name }}-check"
  annotations: {helm.sh/hook: post-upgrade, helm.sh/hook-weight: "100"}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      serviceAccountName: "{{ .Release.Name }}-check"
      containers:
        - name: check
          image: kubus.local/cli:1 # kubus image import --cli
          args:
            - check
            - --for={{ .Values.checkFor | default "2m" }}
            - --since=serviceaccount/{{ .Release.Name }}-check
            - --release={{ .Release.Name }}
            # A rollback would repair none of these.
            - --allow=unchanged
            - --allow=unproven
            - --allow=other-cause
          resources: {requests: {cpu: 10m, memory: 64Mi}}
          securityContext:
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
