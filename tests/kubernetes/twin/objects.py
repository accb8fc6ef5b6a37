"""Draws objects as people write them: any names, labels, annotations, key orders and optional fields."""
import random
from typing import Any

from tests.kubernetes.twin.api import Json

# Keys sort before, between and after those that controllers add.
KEYS = ("a", "app.kubernetes.io/name", "chart", "component", "env", "example.com/Team_1", "heritage", "pod", "release", "role", "tier",
        "track", "version", "Zone", "0")
LABEL_VALUES = ("", "backend", "v1", "1.10", "true", "007", "a_b-c.d", "x" * 63)
TEXTS = ("", "yes", "two\nlines", '{"b": 1, "a": [2]}', "größe ✓", "<a href='x'>&", " padded ")
WORDS = ("web", "db", "api", "redis-follower", "a", "x9", "shop-frontend-canary-eu-west")


class Dice(random.Random):
    def chance(self, probability: float) -> bool:
        return self.random() < probability

    def one(self, *values: Any) -> Any:
        return self.choice(values)

    def some(self, probability: float = 0.3, **fields: Any) -> Json:
        """Returns each of the fields with the probability."""
        return {key: value for key, value in fields.items() if self.chance(probability)}

    def shuffled(self, value: Any) -> Any:
        """Returns a copy with all keys in random order."""
        if isinstance(value, dict):
            return {key: self.shuffled(value[key]) for key in self.sample(list(value), len(value))}
        return [self.shuffled(item) for item in value] if isinstance(value, list) else value

    def labels(self) -> Json:
        return {key: self.choice(LABEL_VALUES) for key in self.sample(KEYS, self.randint(0, 4))}

    def annotations(self) -> Json:
        return {key: self.choice(TEXTS) for key in self.sample(KEYS, self.randint(0, 3))}

    def metadata(self, name: str) -> Json:
        return {"name": name} | self.some(0.5, labels=self.labels(), annotations=self.annotations())

    def amount(self, least: int) -> int | str:
        return self.one(least, 1, 2, "25%", "50%", "100%")


def container(dice: Dice, name: str) -> Json:
    requests = {"cpu": dice.one("100m", "0.1", "0.25", 1), "memory": dice.one("64Mi", "0.5Gi", "1e8", "128974848")}
    return {"name": name, "image": dice.one("web:1", "web", "example.com/a/web:1")} | dice.some(
        0.7, resources={"requests": requests} | dice.some(limits={"cpu": "2", "memory": "1Gi"})) | dice.some(
        env=[{"name": "B", "value": dice.choice(TEXTS)}, {"name": "A", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
        ports=[{"name": name[:4], "containerPort": dice.one(80, 8080)}], args=dice.one([], ["--x", ""]),
        readinessProbe={"httpGet": {"port": dice.one(80, "main")}}, securityContext=dice.some(runAsNonRoot=False, runAsUser=0))


def template(dice: Dice, app: str, job: bool = False, bound: bool = True) -> Json:
    """`bound`: the Pods may name their node, which saves the write of a binding."""
    spec: Json = {"containers": [container(dice, name) for name in ("main", "side")[:dice.one(1, 1, 2)]], "schedulerName": "twin",
                  "automountServiceAccountToken": False,
                  "terminationGracePeriodSeconds": dice.one(3600, 86400)}  # after it, quotas stop counting a Pod
    spec |= dice.some(0.2, enableServiceLinks=False, securityContext={}, dnsPolicy="Default",
                      volumes=[{"name": "scratch", "emptyDir": {}}], tolerations=[{"key": "dedicated", "operator": "Exists"}])
    if job:
        spec["restartPolicy"] = "Never"
    if job or bound and dice.chance(0.8):
        spec["nodeName"] = "n0"
    return {"metadata": {"labels": dice.labels() | {"app": app}} | dice.some(annotations=dice.annotations()), "spec": spec}


def selector(dice: Dice, app: str) -> Json:
    expression = {"key": "app", "operator": "In", "values": [app, "other"]}
    return dice.one({"matchLabels": {"app": app}}, {"matchLabels": {"app": app}}, {"matchExpressions": [expression]})


def common(dice: Dice, app: str, bound: bool = True) -> Json:
    never = 2_000_000_000  # longer than any Pod has been ready
    return {"selector": selector(dice, app), "template": template(dice, app, bound=bound)} | dice.some(0.15, minReadySeconds=dice.one(5, 5, never))


def replica_set(dice: Dice, app: str) -> Json:
    return common(dice, app) | dice.some(0.9, replicas=dice.randint(0, 3))


def replication_controller(dice: Dice, app: str) -> Json:
    return {"template": template(dice, app), "selector": {"app": app}} | dice.some(0.9, replicas=dice.randint(0, 3))


def deployment(dice: Dice, app: str) -> Json:
    rolling = {"rollingUpdate": dice.some(0.8, maxSurge=dice.amount(0), maxUnavailable=dice.amount(0))}
    # Time must not end a rollout, however slow the machine is.
    return replica_set(dice, app) | {"progressDeadlineSeconds": dice.one(2_100_000_000, 2_100_000_000, 2**31 - 1)} | dice.some(
        0.7, strategy=dice.one(rolling, rolling, {"type": "Recreate"})) | dice.some(revisionHistoryLimit=dice.randint(0, 2))


def stateful_set(dice: Dice, app: str) -> Json:
    claim = {"metadata": dice.metadata("data"),
             "spec": {"accessModes": ["ReadWriteOnce"], "storageClassName": "", "resources": {"requests": {"storage": "1Gi"}}}}
    retention = dice.some(0.7, whenDeleted=dice.one("Delete", "Retain"), whenScaled=dice.one("Delete", "Retain"))
    return replica_set(dice, app) | dice.some(0.8, serviceName=app) | dice.some(
        0.35, podManagementPolicy="Parallel", volumeClaimTemplates=[claim], persistentVolumeClaimRetentionPolicy=retention,
        updateStrategy=dice.one({"type": "OnDelete"}, {"rollingUpdate": {"partition": dice.randint(0, 2)}})) | dice.some(
        0.15, ordinals={"start": dice.one(1, 9)}, revisionHistoryLimit=dice.randint(0, 1))


def daemon_set(dice: Dice, app: str) -> Json:
    spec = common(dice, app, bound=False) | dice.some(0.2, revisionHistoryLimit=dice.randint(0, 1))
    amount = dice.amount(1)
    if dice.chance(0.5):
        spec["template"]["spec"]["nodeSelector"] = {"$NAMESPACE": "yes"}
        amount = "100%"
    return spec | {"updateStrategy": dice.one({"type": "OnDelete"}, {"rollingUpdate": {"maxUnavailable": amount}},
                                              {"rollingUpdate": {"maxUnavailable": amount}}, {"rollingUpdate": {"maxUnavailable": 0, "maxSurge": amount}})}


def job(dice: Dice, app: str) -> Json:
    spec = {"template": template(dice, app, job=True)} | dice.some(0.7, completions=dice.randint(1, 4), parallelism=dice.randint(1, 3))
    rules = [{"action": dice.one("FailJob", "Ignore", "Count"), "onExitCodes": {"operator": dice.one("In", "NotIn"), "values": [42]}},
             {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget"}]}]
    spec |= dice.some(0.5, backoffLimit=dice.randint(0, 2)) | dice.some(0.1, suspend=True)
    spec |= dice.some(podFailurePolicy={"rules": dice.sample(rules, dice.randint(1, 2))}, podReplacementPolicy="Failed")
    if "completions" in spec and dice.chance(0.5):
        success = dice.one({"succeededCount": 1}, {"succeededIndexes": "0"})
        spec |= {"completionMode": "Indexed"} | dice.some(backoffLimitPerIndex=dice.randint(0, 1), successPolicy={"rules": [success]})
        if "backoffLimitPerIndex" in spec:
            spec |= dice.some(maxFailedIndexes=dice.randint(0, 1))
    return spec


def cron_job(dice: Dice, app: str) -> Json:
    job_template = {"spec": job(dice, app)} | dice.some(metadata={"labels": dice.labels(), "annotations": dice.annotations()})
    return {"schedule": dice.one("0 0 1 1 *", "@yearly", "0 0 1 JAN ?"), "jobTemplate": job_template} | dice.some(
        concurrencyPolicy=dice.one("Forbid", "Replace"), successfulJobsHistoryLimit=dice.randint(0, 1), failedJobsHistoryLimit=0,
        timeZone=dice.one("Etc/UTC", "Asia/Tokyo")) | dice.some(0.1, suspend=True, startingDeadlineSeconds=60)


def service_ports(dice: Dice) -> list[Json]:
    return [{"name": name, "port": port} | dice.some(0.6, targetPort=dice.one(8080, "main", "side")) | dice.some(0.15, protocol="UDP", appProtocol="http")
            for name, port in dice.sample([("http", 80), ("admin", 9000)], dice.randint(1, 2))]


def service(dice: Dice, app: str) -> Json:
    return {"selector": {"app": app}, "ports": service_ports(dice)} | dice.one({}, {}, {"clusterIP": "None"}, {"type": "NodePort"}) | dice.some(
        0.2, publishNotReadyAddresses=True, sessionAffinity="ClientIP", internalTrafficPolicy="Local")


def budget(dice: Dice, app: str) -> Json:
    return {"selector": dice.one(selector(dice, app), selector(dice, app), {}), dice.one("minAvailable", "maxUnavailable"): dice.amount(0)} | dice.some(
        unhealthyPodEvictionPolicy=dice.one("AlwaysAllow", "IfHealthyBudget"))


def quota(dice: Dice, _: str) -> Json:
    if dice.chance(0.25):
        return {"hard": {"pods": dice.randint(0, 4)}, "scopes": [dice.one("BestEffort", "NotBestEffort", "NotTerminating")]}
    limits = {"requests.cpu": dice.one("500m", "2"), "memory": "1Gi", "services": 1, "services.nodeports": 1, "count/deployments.apps": 1,
              "persistentvolumeclaims": 2, "requests.storage": "10Gi"}
    return {"hard": {"pods": dice.randint(1, 4)} | dice.some(0.2, **limits)}


SPECS = {"deployments": deployment, "replicasets": replica_set, "replicationcontrollers": replication_controller, "statefulsets": stateful_set,
         "daemonsets": daemon_set, "jobs": job, "cronjobs": cron_job, "services": service, "poddisruptionbudgets": budget, "resourcequotas": quota}
