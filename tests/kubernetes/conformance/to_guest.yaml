# Sends the tests' Pods to the guest. A Pod for which a test has chosen a node stays there.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: to-guest}
spec:
  reinvocationPolicy: Never
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchExpressions: [{key: e2e-framework, operator: Exists}]
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}
  matchConditions:
  - name: no-other-node
    expression: >-
      has(object.spec.nodeSelector) ?
      object.spec.nodeSelector.exists(key, key == "kubus.io/guest" || object.spec.nodeSelector[key] == "g1") :
      !has(object.spec.nodeName) && !(has(object.spec.affinity) && has(object.spec.affinity.nodeAffinity))
  # A new Pod has its default tolerations by now. One test replaces the list in an update.
  - name: lacks-the-toleration
    expression: >-
      has(object.spec.tolerations) && !object.spec.tolerations.exists(t, has(t.key) && t.key == "kubus.io/guest")
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        [JSONPatch{op: "add", path: "/spec/tolerations/-", value: {"key": "kubus.io/guest", "operator": "Exists"}},
         JSONPatch{op: "add", path: "/spec/nodeSelector", value: {"kubus.io/guest": "true"}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: to-guest}
spec: {policyName: to-guest}
