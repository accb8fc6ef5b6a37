"""Draws the script of a seed: one workload, objects around it, and edits."""
import copy
from collections.abc import Callable

from tests.kubernetes.twin import objects
from tests.kubernetes.twin.api import RESOURCES, Json
from tests.kubernetes.twin.cluster import NODES
from tests.kubernetes.twin.kubelet import BAD_IMAGE

WORKLOADS = ("deployments", "statefulsets", "jobs", "daemonsets", "deployments", "cronjobs", "statefulsets", "jobs", "deployments",
             "replicasets", "daemonsets", "replicationcontrollers")


class Author:
    def __init__(self, seed: int) -> None:
        self.dice = objects.Dice(seed)
        self.resource = WORKLOADS[seed % len(WORKLOADS)]
        self.name = self.dice.choice(objects.WORDS)
        self.steps: list[Json] = []
        self.workload = self.draw(self.resource)
        self.spec = self.workload["object"]["spec"]
        self.templates = [self.spec.get("template")]
        self.created: list[str] = []

    def draw(self, resource: str) -> Json:
        item = {"metadata": self.dice.metadata(self.name), "spec": objects.SPECS[resource](self.dice, self.name)}
        return {"do": "create", "resource": resource, "object": item}

    def add(self, step: Json) -> None:
        """Appends the step. Sometimes the next one follows before the Pods have started or stopped."""
        self.steps.append(step | self.dice.some(0.25, ticks=self.dice.randint(0, 1)))

    def patch(self, patch: object, resource: str = "", **more: str) -> None:
        self.add({"do": "patch", "resource": resource or self.resource, "name": self.name, "patch": patch} | more)

    def script(self) -> list[Json]:
        dice = self.dice
        around = [resource for resource, probability in (("services", 0.35), ("poddisruptionbudgets", 0.3)) if dice.chance(probability)]
        # Which nodes or indexes get the last Pods of a quota is a matter of chance.
        if self.resource not in ("daemonsets", "jobs", "cronjobs") and "podManagementPolicy" not in self.spec and dice.chance(0.2):
            around.append("resourcequotas")
        self.created = dice.sample([self.resource, *around], len(around) + 1)
        for resource in self.created:
            self.add(self.workload if resource == self.resource else self.draw(resource))
        if self.resource == "cronjobs":
            self.miss_schedule()
        if "nodeSelector" in self.spec.get("template", {}).get("spec", {}):
            for node in dice.sample(NODES, 2):
                self.add({"do": "label-node", "name": node, "value": "yes"})
        for edit in dice.choices(self.edits(), k=dice.randint(3, 6)):
            edit()
        if dice.chance(0.4):
            self.delete_workload()
        self.steps[-1].pop("ticks", None)
        return [{key: dice.shuffled(value) for key, value in step.items()} for step in self.steps]

    def edits(self) -> list[Callable[[], None]]:
        """Returns the edits that fit the objects. Those that appear more often are drawn more often."""
        scaled, rolled, batch = [self.scale] * 3 + [self.release_pod], [self.new_template] * 4 + [self.old_template], [self.end_pod] * 6
        edits: dict[str, list[Callable[[], None]]] = {
            "deployments": scaled + rolled + [self.pause, self.delete_replica_set],
            "replicasets": scaled + [self.new_template, self.stray_pod],
            "replicationcontrollers": scaled + [self.new_template, self.stray_pod],
            "statefulsets": [self.scale] * 3 + rolled + [self.partition],
            "daemonsets": rolled + [self.label_node] * 2 + [self.release_pod],
            "jobs": batch + [self.suspend, self.suspend, self.parallelism],
            "cronjobs": batch + [self.suspend, self.manual_job],
            "services": [self.edit_service, self.readiness],
            "poddisruptionbudgets": [self.evict] * 3 + [self.edit_budget, self.readiness],
            "resourcequotas": [self.edit_quota] * 2,
        }
        always = [self.edit_metadata, self.delete_pod, self.evict, self.readiness, self.end_pod, self.dependent]
        return always + [edit for resource in self.created for edit in edits[resource]]

    def scale(self) -> None:
        self.patch({"spec": {"replicas": self.dice.randint(0, 4)}}, **self.dice.some(0.5, subresource="scale"))

    def set_template(self, template: Json | None) -> None:
        self.templates.append(template)
        self.patch([{"op": "replace", "path": "/spec/template", "value": template}], type="json")

    def new_template(self) -> None:
        template, dice = copy.deepcopy(self.templates[-1]), self.dice
        if dice.chance(0.6):
            template["spec"]["containers"][0]["image"] = dice.one("web:2", "web:3", BAD_IMAGE)
        else:
            template["metadata"] = {"labels": dice.labels() | {"app": self.name}, "annotations": dice.annotations()}
        self.set_template(template)

    def old_template(self) -> None:
        self.set_template(self.dice.choice(self.templates))

    def pause(self) -> None:
        self.patch({"spec": {"paused": True}})
        self.dice.one(self.scale, self.new_template)()
        self.patch({"spec": {"paused": self.dice.one(False, None)}})

    def partition(self) -> None:
        self.patch({"spec": {"updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": self.dice.randint(0, 3)}}}})

    def suspend(self) -> None:
        if not self.spec.get("suspend"):
            self.patch({"spec": {"suspend": True}})
        self.patch({"spec": {"suspend": False}}, type="strategic")

    def parallelism(self) -> None:
        # Which indexes stop first is a matter of chance.
        self.patch({"spec": {"parallelism": self.dice.one(0, 4) if "completionMode" in self.spec else self.dice.randint(0, 4)}})

    def miss_schedule(self) -> None:
        self.patch({"status": {"lastScheduleTime": "$LAST_YEAR-06-01T00:00:00Z"}}, subresource="status")

    def owner(self, **more: bool) -> Json:
        version, kind = RESOURCES[self.resource]
        return {"apiVersion": version, "kind": kind, "name": self.name, "uid": f"$UID {self.resource} {self.name}"} | more

    def manual_job(self) -> None:
        metadata = {"name": f"manual-{len(self.steps)}", "ownerReferences": [self.owner(controller=True)]}
        self.add({"do": "create", "resource": "jobs", "object": {"metadata": metadata, "spec": self.spec["jobTemplate"]["spec"]}})

    def dependent(self) -> None:
        metadata = self.dice.metadata(f"part-{len(self.steps)}") | self.dice.some(finalizers=["example.com/keep"])
        metadata["ownerReferences"] = [self.owner(**self.dice.some(0.5, blockOwnerDeletion=True))]
        self.add({"do": "create", "resource": "configmaps", "object": {"metadata": metadata}})

    def stray_pod(self) -> None:
        """Creates a Pod that the workload adopts. As the only pending Pod, it is the first to be deleted."""
        template = self.templates[0]
        self.steps[-1].pop("ticks", None)
        pod = {"metadata": template["metadata"] | {"generateName": f"{self.name}-"}, "spec": template["spec"]}
        self.add({"do": "create", "resource": "pods", "object": pod})

    def on_pod(self, verb: str, **more: object) -> None:
        self.add({"do": verb, "pick": self.dice.randrange(12)} | more)

    def delete_pod(self) -> None:
        # A Job of Kubernetes can wait for ever for the last phase of a Pod that was deleted by force. One of Kubus counts it as failed.
        self.on_pod("delete", options=self.dice.some(0 if "jobs" in self.resource else 0.2, gracePeriodSeconds=0))

    def evict(self) -> None:
        self.on_pod("evict")

    def readiness(self) -> None:
        self.on_pod("ready", value=self.dice.chance(0.2))

    def end_pod(self) -> None:
        self.on_pod("exit", code=self.dice.one(0, 0, 1, 42))

    def release_pod(self) -> None:
        self.on_pod("patch", patch={"metadata": {"labels": {"app": "released"}}})

    def delete_replica_set(self) -> None:
        self.add({"do": "delete", "resource": "replicasets", "pick": self.dice.randrange(12)})

    def label_node(self) -> None:
        self.add({"do": "label-node", "name": self.dice.choice(NODES), "value": self.dice.one("yes", None)})

    def edit_metadata(self) -> None:
        removed = dict.fromkeys(self.dice.sample(objects.KEYS, 5))
        self.patch({"metadata": {"labels": removed | self.dice.labels(), "annotations": removed | self.dice.annotations()}}, self.dice.choice(self.created))

    def edit_service(self) -> None:
        self.patch({"spec": self.dice.one({"ports": objects.service_ports(self.dice)}, {"selector": {"app": "released"}},
                                          {"publishNotReadyAddresses": self.dice.chance(0.5)})}, "services")

    def edit_budget(self) -> None:
        self.patch([{"op": "replace", "path": "/spec", "value": objects.budget(self.dice, self.name)}], "poddisruptionbudgets", type="json")

    def edit_quota(self) -> None:
        self.patch({"spec": {"hard": {"pods": self.dice.randint(0, 6)}}}, "resourcequotas")

    def delete_workload(self) -> None:
        policy = self.dice.one("Background", "Foreground", "Orphan", None)
        if self.resource in ("jobs", "replicationcontrollers"):
            policy = policy or "Background"  # for these kinds alone, the default of Kubernetes is Orphan
        self.add({"do": "delete", "resource": self.resource, "name": self.name, "options": {"propagationPolicy": policy} if policy else {}})
        if self.dice.chance(0.8 if policy == "Orphan" else 0.2):
            self.add(self.workload)


def script_of(seed: int) -> list[Json]:
    return Author(seed).script()
