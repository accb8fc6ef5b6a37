"""Flux and Argo CD deploy a site from a Git server on the switch."""
import json
import re
import shutil
from abc import abstractmethod
from pathlib import Path

from lab import SWITCH, wait_for

from ..cluster import PATIENCE, Cluster, site
from ..images import debian_root, image
from ..program import Program, provide, tool, version_of

GIT_SERVER = f"{SWITCH}:8090"


class GitOps(Program):
    job = "deploys a commit, and repairs a drift"
    name: str  # of the repository, the namespace and the host

    @abstractmethod
    def is_synced(self, c: Cluster, commit: str) -> bool:
        """Returns whether the program reports that this commit is applied and healthy."""

    def url(self) -> str:
        return f"http://{GIT_SERVER}/cgi-bin/git/{self.name}"

    def commit(self, c: Cluster, text: str) -> str:
        folder, script = c.work / "git" / self.name, c.work / "git/cgi-bin/git"
        script.parent.mkdir(parents=True, exist_ok=True)
        script.write_text(f"#!/bin/sh\nGIT_PROJECT_ROOT={folder.parent} GIT_HTTP_EXPORT_ALL=1 exec git http-backend\n")
        script.chmod(0o755)
        c.serve("git", "busybox", "httpd", "-f", "-p", GIT_SERVER, "-h", folder.parent)
        c.run("git", "init", "-b", "main", folder)
        (folder / "site.yaml").write_text(site("web", text, f"{self.name}.test"))
        c.run("git", "-C", folder, "add", ".")
        c.run("git", "-C", folder, "-c", "user.name=Test", "-c", "user.email=test@example.com", "commit", "--allow-empty", "-m", text)
        return c.run("git", "-C", folder, "rev-parse", "HEAD").strip()

    def check(self, c: Cluster, turn: int) -> None:
        def is_served() -> bool:
            return c.visit(f"{self.name}.test") == f"turn-{turn}"

        commit = self.commit(c, f"turn-{turn}")
        wait_for("the commit isn't served", is_served, PATIENCE)
        wait_for("the commit isn't reported as healthy", lambda: self.is_synced(c, commit), PATIENCE)
        c.kubectl(f"set env deployment/web -n {self.name} TEXT=drift")
        c.kubectl(f"delete service web -n {self.name}")
        wait_for("the drift stays", lambda: f"TEXT=turn-{turn}" in c.kubectl(f"set env deployment/web -n {self.name} --list") and is_served(), PATIENCE)


class Flux(GitOps):
    title, name = "Flux", "by-flux"
    settings = "Only source-controller and kustomize-controller."

    def prepare(self) -> None:
        self.folder = provide("flux")
        self.version = version_of(self.folder)
        self.controllers = {name: provide(name) for name in ("source-controller", "kustomize-controller")}
        for name in self.controllers:
            image(f"fluxcd/{name}", {f"/usr/local/bin/{name}": tool("gitops") / name}, [name], 65534)

    def bundle(self, c: Cluster) -> Path:
        """Returns the makers' manifests, in which the controllers' own folders replace the addresses of their releases."""
        manifests = Path(shutil.copytree(self.folder / "source/manifests", c.work / "flux", dirs_exist_ok=True))
        for name, folder in self.controllers.items():
            base = manifests / "bases" / name
            shutil.copytree(folder / "source/config", base / "config", dirs_exist_ok=True)
            text = re.sub(r"https:\S+crds.yaml", "config/crd", (base / "kustomization.yaml").read_text())
            (base / "kustomization.yaml").write_text(re.sub(r"https:\S+deployment.yaml", "config/manager", text))
            (base / "patch.yaml").write_text(re.sub(r"--events-addr=\S+", "--events-addr=", (base / "patch.yaml").read_text()))
        install = manifests / "install/kustomization.yaml"
        install.write_text(re.sub(rf"  - \.\./bases/(?!{'|'.join(self.controllers)}).*\n", "", install.read_text()))
        return install.parent

    def install(self, c: Cluster) -> None:
        c.kubectl("apply --server-side -k", self.bundle(c))
        c.wait_for_workloads("flux-system")
        self.commit(c, "first")
        c.apply(f"""---
{{apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {{name: web}}, spec: {{interval: 20s, url: "{self.url()}", ref: {{branch: main}}}}}}
---
{{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {{name: web}},
 spec: {{interval: 1m, timeout: 2m, prune: true, wait: true, targetNamespace: {self.name}, sourceRef: {{kind: GitRepository, name: web}}}}}}""", self.name)

    def is_synced(self, c: Cluster, commit: str) -> bool:
        return commit in c.get(f"kustomization web -n {self.name}")["status"].get("lastAppliedRevision", "")


class ArgoCD(GitOps):
    title, name = "Argo CD", "by-argo"
    settings = "Its `core-install.yaml`, which has no web interface. It polls every 20 s."

    def prepare(self) -> None:
        self.folder = provide("argo-cd")
        self.version = version_of(self.folder)
        files: dict[str, Path | str] = {f"/usr/local/bin/argocd-{name}": "argocd" for name in ("repo-server", "application-controller", "applicationset-controller")}
        files["/usr/local/bin/argocd"] = tool("argocd") / "argocd"
        root = debian_root("git gpg gpg-agent tini")
        # The module's files aren't executable.
        shutil.copyfile(self.folder / "source/hack/gpg-wrapper.sh", wrapper := self.folder / "bin/gpg-wrapper.sh")
        shutil.copystat(tool("argocd") / "argocd", wrapper)
        image("argoproj/argocd", {**files, "/usr/local/bin/gpg-wrapper.sh": wrapper}, ["tini", "--"], 999, root)
        image("docker/library/redis", {}, ["redis-server"], 999, debian_root("redis-server"))

    def install(self, c: Cluster) -> None:
        c.apply("---\n{apiVersion: v1, kind: Namespace, metadata: {name: " + self.name + "}}", "argocd")
        c.kubectl("apply --server-side -n argocd -f", self.folder / "source/manifests/core-install.yaml")
        c.kubectl("patch configmap argocd-cm -n argocd -p", json.dumps({"data": {"timeout.reconciliation": "20s", "timeout.reconciliation.jitter": "0s"}}))
        c.kubectl("rollout restart -n argocd deployment/argocd-repo-server statefulset/argocd-application-controller")
        c.wait_for_workloads("argocd")
        self.commit(c, "first")
        c.apply(f"""---
{{apiVersion: argoproj.io/v1alpha1, kind: AppProject, metadata: {{name: default}}, spec: {{sourceRepos: ["*"], destinations: [{{server: "*", namespace: "*"}}]}}}}
---
{{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {{name: web}},
 spec: {{project: default, source: {{repoURL: "{self.url()}", targetRevision: main, path: .}},
        destination: {{server: "https://kubernetes.default.svc", namespace: {self.name}}}, syncPolicy: {{automated: {{selfHeal: true, prune: true}}}}}}}}""", "argocd")

    def is_synced(self, c: Cluster, commit: str) -> bool:
        status = c.get("application web -n argocd")["status"]
        return (status["sync"].get("revision"), status["sync"]["status"], status["health"]["status"]) == (commit, "Synced", "Healthy")
