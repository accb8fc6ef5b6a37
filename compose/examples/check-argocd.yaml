# Add this to the manifests of an application, and replace "shop" by its name. A sync then fails unless `kubus check` finds it good
# (docs/reference/pipelines.md). The creation of the account shows the check where the sync starts and who makes it. The account stays
# after a failure, so a retry judges the same changes again.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop-check
  annotations: {argocd.argoproj.io/hook: PreSync, argocd.argoproj.io/sync-wave: "-100", argocd.argoproj.io/hook-delete-policy: HookSucceeded}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: shop-check
  annotations: {argocd.argoproj.io/hook: PreSync}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, name: shop-check}]
---
apiVersion: batch/v1
kind: Job
metadata:
  name: shop-check
  annotations: {argocd.argoproj.io/hook: PostSync}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      serviceAccountName: shop-check
      containers:
        - name: check
          image: kubus.local/cli:1 # kubus image import --cli
          args: [check, --for=2m, --since=serviceaccount/shop-check, --release=shop, --allow=unchanged]
          resources: {requests: {cpu: 10m, memory: 64Mi}}
          securityContext:
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
