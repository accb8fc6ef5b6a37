apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: greetings
webhooks:
  - name: word.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig:
      service: {namespace: default, name: greetings, path: /mutate-example-com-v1-greeting}
    rules:
      - {apiGroups: [example.com], apiVersions: [v1], resources: [greetings], operations: [CREATE]}
