# A kind whose resource can't be guessed from its name.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: cacti.example.org}
spec:
  group: example.org
  scope: Namespaced
  names: {kind: Cactus, plural: cacti}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec: {type: object, x-kubernetes-preserve-unknown-fields: true}
