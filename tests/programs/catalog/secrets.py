"""Programs that write Secrets. A Secret has arrived when a running Pod reads it from its volume."""
from abc import abstractmethod

from lab import wait_for

from ..cluster import PATIENCE, Cluster
from ..images import image
from ..program import Program, provide, version_of, without_subcharts

READER = """---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: reader}, spec: {selector: {matchLabels: {app: reader}}, template: {metadata: {labels: {app: reader}},
 spec: {terminationGracePeriodSeconds: 1, volumes: [{name: login, secret: {secretName: login}}],
        containers: [{name: reader, image: "busybox:1", command: [sleep, infinity], volumeMounts: [{name: login, mountPath: /login}]}]}}}}
"""


class SecretWriter(Program):
    job = "a Secret arrives in a Pod, and is renewed"
    namespace: str

    @abstractmethod
    def publish(self, c: Cluster, password: str) -> None:
        """Gives the program the value for the key `password` of the Secret `login`."""

    def check(self, c: Cluster, turn: int) -> None:
        c.apply(READER, self.namespace)
        for password in (f"first-{turn}", f"second-{turn}"):
            self.publish(c, password)
            wait_for(f"the Pod doesn't read {password}",
                     lambda: c.kubectl(f"exec deployment/reader -n {self.namespace} -- cat /login/password") == password, PATIENCE)  # noqa: B023


def secret(password: str) -> str:
    return f"---\n{{apiVersion: v1, kind: Secret, metadata: {{name: login}}, stringData: {{password: {password}}}}}\n"


class SealedSecrets(SecretWriter):
    title, namespace = "Sealed Secrets", "sealed"

    def prepare(self) -> None:
        self.folder = provide("sealed-secrets")
        self.version = version_of(self.folder)
        image("bitnami/sealed-secrets-controller", {"/usr/local/bin/controller": self.folder / "bin/controller"}, ["controller"], 1001)

    def install(self, c: Cluster) -> None:
        c.helm("sealed-secrets", self.folder / "source/helm/sealed-secrets", {})

    def publish(self, c: Cluster, password: str) -> None:
        seal = [self.folder / "bin/kubeseal", "--controller-name=sealed-secrets", "--controller-namespace=sealed-secrets", "-n", self.namespace]
        c.apply(wait_for("kubeseal fails", lambda: c.run(*seal, stdin=secret(password))), self.namespace)


class ExternalSecrets(SecretWriter):
    title, namespace = "External Secrets", "fetched"
    settings = "The provider `kubernetes`, which reads another namespace."

    def prepare(self) -> None:
        self.folder = provide("external-secrets")
        self.version = version_of(self.folder)
        image("external-secrets/external-secrets", {"/external-secrets": self.folder / "bin/external-secrets"}, ["/external-secrets"], 65534)

    def install(self, c: Cluster) -> None:
        c.kubectl("apply --server-side -f", self.folder / "source/deploy/crds/bundle.yaml")
        c.helm("external-secrets", without_subcharts(self.folder / "source/deploy/charts/external-secrets", c), {"installCRDs": False})
        c.apply(secret("none") + """---
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: read}, rules: [{apiGroups: [""], resources: [secrets], verbs: [get, list, watch]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: read},
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: read}, subjects: [{kind: ServiceAccount, name: default, namespace: fetched}]}""", "vault")
        c.apply("""---
{apiVersion: external-secrets.io/v1, kind: SecretStore, metadata: {name: vault}, spec: {provider: {kubernetes: {remoteNamespace: vault,
 auth: {serviceAccount: {name: default}}, server: {caProvider: {type: ConfigMap, name: kube-root-ca.crt, key: ca.crt}}}}}}
---
{apiVersion: external-secrets.io/v1, kind: ExternalSecret, metadata: {name: login},
 spec: {refreshInterval: 15s, secretStoreRef: {name: vault}, data: [{secretKey: password, remoteRef: {key: login, property: password}}]}}""", self.namespace)

    def publish(self, c: Cluster, password: str) -> None:
        c.apply(secret(password), "vault")
