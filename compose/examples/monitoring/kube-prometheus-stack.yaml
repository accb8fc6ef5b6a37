# Values for the Helm chart kube-prometheus-stack. It looks for the Pods of these programs, and alerts
# if it finds none. Kubus has processes in their place, whose metrics the API serves: see
# prometheus.yml and alerts.yml.
kubeControllerManager: {enabled: false}
kubeScheduler: {enabled: false}
kubeProxy: {enabled: false}
kubeEtcd: {enabled: false}
coreDns: {enabled: false}
