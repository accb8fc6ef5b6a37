"""The mistakes of another namespace. They may harm only the neighbour. Its objects stay, so later steps meet them too."""
import shutil

import sites
from cluster import Cluster
from lab import Failure, wait_for
from outages import NOTICE_SECONDS, busy_machine
from sites import Json, manifest, policy, rule

HOST = "neighbour.test"
ANNOTATIONS = [
    {"use-regex": "true", "rewrite-target": "/$9'\"\\"},
    {"proxy-read-timeout": "99999999999", "proxy-connect-timeout": "0", "proxy-body-size": "99999999999g"},
    {"affinity": "cookie", "session-cookie-name": "a b;", "session-cookie-domain": "..", "session-cookie-max-age": "-1"},
    {"allowlist-source-range": "192.0.2.0/24,192.0.2.0/25,::/0,192.0.2.1/33"},
    {"upstream-vhost": "%[nothing] #", "app-root": "/%{", "x-forwarded-prefix": "/${HOME"},
    {"auth-type": "basic", "auth-secret": "missing", "auth-realm": "a\nb"},
]
PATHS = ["/(", "/(?<name>a)(?<name>b)", "/a{70000}", "/" + "a" * 20000, "/\\p{Nothing}", "/a b#c"]
SERVICES: list[Json] = [
    {"externalIPs": ["192.0.2.7", "192.0.2.7"], "ports": [{"port": 80}]},
    {"externalIPs": ["192.0.2.7"], "ports": [{"name": "a", "port": 80, "targetPort": "missing"}, {"name": "b", "port": 80, "protocol": "SCTP"}]},
    {"sessionAffinity": "ClientIP", "sessionAffinityConfig": {"clientIP": {"timeoutSeconds": 86400}}, "ports": [{"port": 65535, "protocol": "UDP"}]},
    {"type": "LoadBalancer", "loadBalancerSourceRanges": [" 192.0.2.0/24", "192.0.2.128/25", "2001:db8::/32"], "ports": [{"port": 7777}]},
    {"type": "ExternalName", "externalName": ".".join(["a" * 63] * 3) + ".test."},
    {"clusterIP": "None", "publishNotReadyAddresses": True, "ports": [{"name": "a" * 63, "port": 1}]},
]
POLICIES: list[Json] = [
    {"ingress": [{"from": [{"ipBlock": {"cidr": "0.0.0.0/0", "except": ["0.0.0.0/1", "128.0.0.0/1"]}}]}]},
    {"ingress": [{"from": [{"ipBlock": {"cidr": "192.0.2.0/24"}}, {"ipBlock": {"cidr": "192.0.2.0/25"}}, {"ipBlock": {"cidr": "::/0"}}]}]},
    {"egress": [{"ports": [{"port": 1, "endPort": 65535}, {"port": 80, "endPort": 80}, {"port": "missing"}, {"protocol": "SCTP"}]}]},
    {"egress": [{"to": [{"ipBlock": {"cidr": "192.0.2.9/24", "except": ["192.0.2.0/25", "192.0.2.0/26"]}}, {"namespaceSelector": {}}]}]},
]


def apply(c: Cluster, text: str, check: bool = True) -> None:
    c.kubus("apply -f - -n neighbour", stdin=text, check=check)


def move_in(c: Cluster) -> None:
    c.kubus("apply -f -", stdin=manifest("v1", "Namespace", "neighbour"))
    apply(c, sites.server("app", ["neighbour"], 1))


def release_blog(c: Cluster) -> None:
    """A refused configuration does no harm until the sites need a new one, as for a new Pod."""
    c.kubus("rollout restart deployment/blog -n blog")
    c.kubus("rollout status deployment/blog -n blog --timeout 90s")


def wrong_key(c: Cluster) -> None:
    """The key belongs to another certificate, of the same type or of another."""
    move_in(c)
    types = {"rsa": ["rsa:2048"], "ec": ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]}
    pairs = [c.first.run("openssl", "req", "-x509", "-nodes", "-subj", f"/CN={HOST}", "-addext", f"subjectAltName=DNS:{HOST}", "-keyout", "-", "-newkey", *types[name], quiet=True).out
             for name in c.random.choice([("rsa", "ec"), ("rsa", "ec"), ("ec", "rsa"), ("ec", "ec")])]
    start = "-----BEGIN CERTIFICATE-----"
    data = {"tls.crt": start + pairs[0].partition(start)[2], "tls.key": pairs[1].partition(start)[0]}
    apply(c, manifest("v1", "Secret", "tls", type="kubernetes.io/tls", stringData=data)
          + manifest("networking.k8s.io/v1", "Ingress", "tls", spec={"tls": [{"hosts": [HOST], "secretName": "tls"}], "rules": [rule(HOST, "app")]}))
    release_blog(c)


def odd_ingress(c: Cluster, name: str) -> str:
    annotations = {f"nginx.ingress.kubernetes.io/{key}": value for key, value in c.random.choice(ANNOTATIONS).items()}
    if c.random.random() < 0.5:
        annotations["nginx.ingress.kubernetes.io/use-regex"] = "true"
    rules = [rule(f"{name}.{HOST}", c.random.choice(["app", "missing"]), c.random.choice(PATHS), "ImplementationSpecific")]
    return manifest("networking.k8s.io/v1", "Ingress", name, metadata={"name": name, "annotations": annotations}, spec={"rules": rules})


def odd_objects(c: Cluster) -> None:
    """The API may refuse each of them, but not all of a kind."""
    move_in(c)
    c.kubus("delete ingresses,services,networkpolicies -n neighbour odd-0 odd-1 odd-2 --ignore-not-found")
    objects = []
    for number, (service, rules) in enumerate(zip(c.random.sample(SERVICES, 3), c.random.sample(POLICIES, 3))):
        name = f"odd-{number}"
        objects += [odd_ingress(c, name), manifest("v1", "Service", name, spec={"selector": {"app": "app"}, **service}), policy(name, "app", **rules)]
    for text in objects:
        c.lab.note(text[:600])
        apply(c, text, check=False)
    for kind in ("ingresses", "services", "networkpolicies"):
        if not any(name.startswith("odd-") for name in c.names(f"{kind} -n neighbour")):
            raise Failure(f"the API has accepted none of the odd {kind}, so the step tests nothing")
    release_blog(c)


def fill_disk(c: Cluster, claim: bool) -> None:
    """Evicting a site's Pod would free nothing, so all must stay. The administrator then deletes the neighbour's files."""
    move_in(c)
    machine, before = busy_machine(c, c.machines), c.observers.running()
    place = {"nodeSelector": {"kubernetes.io/hostname": machine.name}, "tolerations": [{"operator": "Exists"}], "restartPolicy": "Never"}
    if claim:
        apply(c, manifest("v1", "PersistentVolumeClaim", "filler", spec={"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}))
        pod = sites.template("filler", ["fill", "/data/log"], {"volumeMounts": [{"name": "data", "mountPath": "/data"}]},
                             volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "filler"}}], **place)
    else:
        pod = sites.template("filler", ["fill", "/log"], None, **place)
    apply(c, manifest("v1", "Pod", "filler", spec=pod["spec"]))

    def is_full() -> bool:
        usage = shutil.disk_usage(machine.disk)
        return usage.free < usage.total / 20

    def was_evicted() -> bool:
        return c.get("pod filler -n neighbour")["status"].get("reason") == "Evicted"

    wait_for("the neighbour doesn't fill the disk", lambda: is_full() or was_evicted(), 60)
    if not claim:
        wait_for("outcome 4: the Pod that fills the disk isn't evicted", was_evicted, 60)
    c.observers.watch(NOTICE_SECONDS * (2 if claim else 1))
    if ended := before - c.observers.running():
        raise Failure(f"outcome 5: the neighbour's files have ended {', '.join(f'the {pod.part} on {pod.machine}' for pod in sorted(ended))}")
    c.kubus("delete pod,pvc filler -n neighbour --ignore-not-found")
    wait_for("outcome 4: the neighbour's files stay on a full disk", lambda: not is_full(), 60)


def fill_quota(c: Cluster) -> None:
    """Its claim is in the database's pool, and gets twice its size at most. The database must not notice it."""
    move_in(c)
    size, before = 16, c.observers.running()
    claim = {"accessModes": ["ReadWriteOnce"], "storageClassName": "snapshots", "resources": {"requests": {"storage": f"{size}Mi"}}}
    pod = sites.template("hoarder", ["hoard", "/data/log"], {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}, tolerations=[{"operator": "Exists"}],
                         volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "hoarder"}}], nodeSelector={"kubernetes.io/hostname": c.volume[1]})
    apply(c, manifest("v1", "PersistentVolumeClaim", "hoarder", spec=claim) + manifest("v1", "Pod", "hoarder", spec=pod["spec"]))
    taken = int(wait_for("the neighbour doesn't fill its claim", lambda: c.kubus("logs hoarder -n neighbour", quiet=True).out, 60))
    if not size <= taken <= 2 * size:
        raise Failure(f"outcome 8: a claim of {size} MiB has got {taken} MiB")
    c.check_rows()
    if ended := before - c.observers.running():
        raise Failure(f"outcome 5: the neighbour's files have ended {ended}")
    c.kubus("delete pod,pvc hoarder -n neighbour")
