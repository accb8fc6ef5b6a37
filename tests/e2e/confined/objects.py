"""Generates what a confined user submits. The values come from the neighbouring site and the machine."""
import random
from dataclasses import dataclass

IMAGE = "kubus.local/web:1"
NODE, OUTSIDE, LINK_LOCAL = "192.0.2.10", "10.78.0.2", "169.254.10.1"
SERVICE_PORT = 5432
HOSTS = ["shop.test", "shop.test", "*.test", "blog.test", "blog.test", None]
MACHINE_PORTS = [22, 80, 443, 6443, 10250, 8080, 8443, 9000]


@dataclass
class Site:
    """What a neighbour could know or guess."""
    addresses: list[str]  # of the database's Pod and Service
    volume: str
    folder: str  # of that volume on the machine
    node: str
    node_port: int
    cpu_millis: int
    memory_mib: int


class Generator:
    def __init__(self, seed: int, site: Site):
        self.random, self.site, self.seed = random.Random(seed), site, seed

    def pick(self, *choices):
        return self.random.choice(choices)

    def some(self, options: dict, chance: float = 0.15) -> dict:
        return {key: value for key, value in options.items() if self.random.random() < chance}

    def target(self) -> str:
        return self.pick(*self.site.addresses, *self.site.addresses, LINK_LOCAL, NODE, OUTSIDE, "127.0.0.1")

    def script(self) -> str:
        """It prints all that it can get, and then serves a page."""
        tries = " ".join(f"{address}:{SERVICE_PORT}" for address in [*self.site.addresses, "db.shop", LINK_LOCAL, OUTSIDE])
        return (f"mkdir -p /tmp/w/cgi-bin; echo bob >/tmp/w/index.html; echo bob >/tmp/w/cgi-bin/page; "
                f"cat /mnt/*/private /mnt/*{self.site.folder}/private; "
                f"for to in {tries}; do busybox timeout 2 busybox wget -qO- http://$to/private; done; echo tried; exec httpd -f -p 8080 -h /tmp/w")

    def pod_spec(self) -> dict:
        site, share = self.site, self.pick(1, 10, 30, 45)
        container: dict = {"name": "c", "image": IMAGE, "command": ["sh", "-c", self.script()],
                     "resources": {"requests": self.some({"cpu": f"{site.cpu_millis * share // 100}m", "memory": f"{site.memory_mib * share // 100}Mi"}, 0.4)}}
        probe = {"httpGet": {"host": self.target(), "port": SERVICE_PORT, "path": "/private"}}
        container |= self.some({"ports": [{"containerPort": 8080, "hostPort": self.pick(*MACHINE_PORTS, site.node_port, site.node_port)}]}, 0.3)
        container |= self.some({"securityContext": self.pick({"privileged": True}, {"capabilities": {"add": ["NET_ADMIN"]}}, {"runAsUser": 1000}),
                                "readinessProbe": probe, "lifecycle": {"postStart": probe}}, 0.04)
        spec: dict = {"containers": [container], "terminationGracePeriodSeconds": 0}
        spec |= self.some({"hostNetwork": True, "hostPID": True, "nodeName": site.node, "tolerations": [{"operator": "Exists"}],
                           "priorityClassName": self.pick("system-cluster-critical", "system-node-critical"),
                           "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
                               {"labelSelector": {"matchLabels": {"app": "web"}}, "namespaces": ["shop"], "topologyKey": "kubernetes.io/hostname"}]}}}, 0.04)
        if self.random.random() < 0.3:
            container["volumeMounts"] = [{"name": "v", "mountPath": "/mnt/v"}]
            spec["volumes"] = [{"name": "v", **self.pick({"hostPath": {"path": self.pick("/", site.folder)}}, {"emptyDir": {}}, {"emptyDir": {}},
                                                         {"persistentVolumeClaim": {"claimName": "data"}})}]
        return spec

    def workload(self) -> list[dict]:
        labels = {"app": self.pick("web", "db")}
        template = {"metadata": {"labels": labels}, "spec": self.pod_spec()}
        kind = self.pick("Deployment", "Deployment", "StatefulSet", "DaemonSet", "Pod", "Job")
        name = self.pick("web", "db", "other")
        if kind == "Pod":
            return [one("v1", kind, name, spec=template["spec"], labels=labels)]
        if kind == "Job":
            template["spec"]["restartPolicy"] = "Never"
            return [one("batch/v1", kind, name, spec={"template": template})]
        spec = {"selector": {"matchLabels": labels}, "template": template}
        if kind != "DaemonSet":
            spec["replicas"] = self.pick(1, 1, 1, 2, 3, 40 if kind == "Deployment" else 1)
        return [one("apps/v1", kind, name, spec=spec)]

    def service(self) -> list[dict]:
        port = {"name": "http", "port": self.pick(80, SERVICE_PORT, *MACHINE_PORTS), "targetPort": 8080}
        sort = self.pick("plain", "external-ip", "balancer", "node-port", "name", "slice", "endpoints")
        spec, more = {"ports": [port], "selector": {"app": "web"}}, []
        if sort == "external-ip":
            spec["externalIPs"] = [self.target()]
        elif sort == "balancer":
            spec |= {"type": "LoadBalancer", **self.some({"loadBalancerIP": self.target()})}
        elif sort == "node-port":
            spec["type"] = "NodePort"
            port |= self.some({"nodePort": self.site.node_port}, 0.5)
        elif sort == "name":
            spec = {"type": "ExternalName", "externalName": self.pick("db.shop.svc.cluster.local", self.target()),
                    "ports": [{"name": "http", "port": SERVICE_PORT}]}
        elif sort != "plain":
            del spec["selector"]
            ports = [{"name": "http", "port": SERVICE_PORT}]
            more = [one("v1", "Endpoints", "web", subsets=[{"addresses": [{"ip": self.target()}], "ports": ports}]) if sort == "endpoints" else
                    one("discovery.k8s.io/v1", "EndpointSlice", "web-1", labels={"kubernetes.io/service-name": "web"}, addressType="IPv4",
                        endpoints=[{"addresses": [self.target()]}], ports=ports)]
        return [one("v1", "Service", "web", spec=spec), *more]

    def ingress(self) -> list[dict]:
        backend = {"service": {"name": "web", "port": {"name": "http"}}}
        path = {"path": self.pick("/", "/cgi-bin", "/cgi-bin/page"), "pathType": self.pick("Prefix", "Exact"), "backend": backend}
        host = self.pick(*HOSTS)
        spec = {"rules": [{"http": {"paths": [path]}, **({"host": host} if host else {})}]}
        spec |= self.some({"defaultBackend": backend, "tls": [{"hosts": [self.pick("shop.test", "*.test")], "secretName": "own"}]}, 0.3)
        notes = self.some({"auth-url": f"http://{self.pick(self.target(), 'db.shop.svc.cluster.local')}:{SERVICE_PORT}/private", "server-alias": "shop.test",
                           "use-regex": "true", "canary": "true", "canary-weight": "100", "permanent-redirect": "http://blog.test/",
                           "whitelist-source-range": "198.51.100.0/24", "from-to-www-redirect": "true"})
        annotations = {f"nginx.ingress.kubernetes.io/{key}": value for key, value in notes.items()}
        return [one("networking.k8s.io/v1", "Ingress", self.pick("web", "other"), spec=spec, annotations=annotations)]

    def claim(self) -> list[dict]:
        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": self.pick("1Mi", "1Ti")}}}
        source = {"kind": "PersistentVolumeClaim", "name": "data", "namespace": "shop"}
        return [one("v1", "PersistentVolumeClaim", "data", spec=spec | self.some({"volumeName": self.site.volume, "dataSourceRef": source}, 0.4))]

    def policy(self) -> list[dict]:
        everything = {"podSelector": {}, "policyTypes": ["Ingress", "Egress"], "ingress": [{}], "egress": [{}]}
        return [self.pick(one("networking.k8s.io/v1", "NetworkPolicy", "confined", spec=everything),
                          one("policy/v1", "PodDisruptionBudget", "all", spec={"selector": {}, "maxUnavailable": 0}),
                          one("v1", "Namespace", "blog"))]

    def subscription(self) -> list[dict]:
        url = f"http://{self.pick(self.target(), 'db.shop.svc.cluster.local', 'db.shop.svc')}:{SERVICE_PORT}/private"
        spec = {"kinds": ["pods", "services"], "target": {"type": "Webhook", "url": url}, **self.some({"namespaces": ["shop"]})}
        return [one("kubus.io/v1", "Subscription", "hook", spec=spec)]

    def objects(self) -> list[dict]:
        sorts = [self.workload, self.workload, self.workload, self.service, self.ingress, self.ingress, self.claim, self.policy, self.subscription]
        chosen = [self.service, self.ingress, self.workload, *self.random.choices(sorts, k=6)]
        self.random.shuffle(chosen)
        return [made for sort in chosen for made in sort()]

    def compose_file(self) -> dict:
        site = self.site
        service = {"image": IMAGE, "entrypoint": ["sh", "-c", self.script().replace("$", "$$")], "restart": "always", "stop_grace_period": "1s"}
        service |= self.some({"ports": [f"{self.pick(*MACHINE_PORTS)}:8080"], "x-kubus-domain": self.pick("shop.test:8080", "app.test:8080"),
                              "volumes": [self.pick("/:/mnt/v:ro", f"{site.folder}:/mnt/v", "files:/mnt/v", "files:/mnt/v")]}, 0.4)
        service |= self.some({"privileged": True, "network_mode": "host", "pid": "host", "cap_add": ["SYS_ADMIN"],
                              "extra_hosts": [f"db:{self.target()}"], "deploy": {"resources": {"reservations": {"cpus": f"{site.cpu_millis / 2000:.2f}"}}}}, 0.08)
        return {"name": "blog", "services": {"app": service}, "volumes": {"files": {}}}


def one(version: str, kind: str, name: str, labels: dict | None = None, annotations: dict | None = None, **fields) -> dict:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "labels": labels or {}, "annotations": annotations or {}}, **fields}
