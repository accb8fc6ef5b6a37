"""Velero backs up a namespace to an object store on the switch, and restores it after its deletion."""
from lab import SWITCH, Failure, wait_for

from ..cluster import PATIENCE, Cluster
from ..images import image
from ..program import Program, provide, tool, version_of

S3_PORT = 8130
S3_URL = f"http://{SWITCH}:{S3_PORT}"
KEY, SECRET = "velero", "only-for-this-test"
APPLICATION = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: files}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: archive}
spec:
  selector: {matchLabels: {app: archive}}
  template:
    metadata: {labels: {app: archive}, annotations: {backup.velero.io/backup-volumes: files}}
    spec:
      containers:
      - name: archive
        image: busybox:1
        command: [sh, -c, "trap exit TERM; sleep infinity & wait"]
        volumeMounts: [{name: files, mountPath: /files}]
      volumes: [{name: files, persistentVolumeClaim: {claimName: files}}]
"""
# Velero leaves a marker of each restore in .velero.
LIST_FILES = "find [0-9]* -exec stat -c '%N %a %u' {} + | sort; find [0-9]* -type f -exec sha256sum {} + | sort"


class Velero(Program):
    title = "Velero"
    job = "restores a namespace with its files"

    def prepare(self) -> None:
        self.folder, plugin = provide("velero"), provide("velero-plugin-for-aws")
        self.version, self.plugin_version = version_of(self.folder), version_of(plugin)
        self.weed = tool("s3") / "weed"
        image("velero/velero", {f"/{program.name}": program for program in sorted((self.folder / "bin").iterdir())}, user=1000)
        image("velero/velero-plugin-for-aws", {"/plugins/velero-plugin-for-aws": plugin / "bin/velero-plugin-for-aws", "/bin/cp-plugin": plugin / "bin/cp-plugin"},
              ["cp-plugin", "/plugins/velero-plugin-for-aws", "/target/velero-plugin-for-aws"], user=65532)

    def start_object_store(self, c: Cluster) -> None:
        (objects := c.work / "velero-objects").mkdir(exist_ok=True)
        ports = [f"-{part}.port{protocol}={S3_PORT + 2 * row + column}" for row, part in enumerate(("s3", "master", "volume", "filer"))
                 for column, protocol in enumerate(("", ".grpc"))]
        c.serve("velero-s3", self.weed, "server", f"-dir={objects}", f"-ip={SWITCH}", "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=20",
                "-s3", "-s3.port.iceberg=0", *ports, variables={"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET})
        request = ["curl", "-fsS", "--max-time", "10", "--aws-sigv4", "aws:amz:local:s3", "--user", f"{KEY}:{SECRET}"]
        wait_for("the object store doesn't start", lambda: c.run(*request, S3_URL), PATIENCE)
        if "<Name>backups<" not in c.run(*request, S3_URL):
            c.run(*request, "-X", "PUT", f"{S3_URL}/backups")

    def install(self, c: Cluster) -> None:
        self.start_object_store(c)
        (credentials := c.work / "velero-credentials").write_text(f"[default]\naws_access_key_id={KEY}\naws_secret_access_key={SECRET}\n")
        self.velero(c, f"install --use-node-agent --use-volume-snapshots=false --provider aws --bucket backups --image velero/velero:v{self.version}",
                    "--plugins", f"velero/velero-plugin-for-aws:v{self.plugin_version}", "--secret-file", credentials,
                    "--backup-location-config", f"region=local,s3ForcePathStyle=true,s3Url={S3_URL}")
        c.wait_for_workloads("velero")
        c.apply(APPLICATION, "archive")

    def check(self, c: Cluster, turn: int) -> None:
        c.wait_for_workloads("velero")
        wait_for("the object store is unavailable",
                 lambda: c.get("backupstoragelocation default -n velero").get("status", {}).get("phase") == "Available", PATIENCE)
        files = self.shell(c, f"mkdir {turn}; head -c 3000000 /dev/urandom >{turn}/data; chmod 640 {turn}/data; chown 1000 {turn}/data; "
                              f"ln -s data {turn}/link; {LIST_FILES}")
        volume = c.get("pvc files -n archive")["spec"]["volumeName"]
        self.complete(c, "backup", f"turn-{turn}", "--include-namespaces=archive")
        c.kubectl(f"delete namespace archive --timeout {PATIENCE}s")
        self.complete(c, "restore", f"turn-{turn}", f"--from-backup=turn-{turn}")
        if c.get("pvc files -n archive")["spec"].get("volumeName") == volume:  # Kubus keeps it for an undo
            raise Failure("the claim has its former volume, so its files aren't from the backup")
        if (restored := self.shell(c, LIST_FILES)) != files:
            raise Failure(f"the restored files are\n{restored}instead of\n{files}")

    def velero(self, c: Cluster, line: str, *more: object) -> str:
        return c.run(self.folder / "bin/velero", *line.split(), *more)

    def complete(self, c: Cluster, kind: str, name: str, option: str) -> None:
        """Runs a backup or a restore. The command succeeds whatever its result is."""
        self.velero(c, f"{kind} create {name} {option} --wait")
        if c.get(f"{kind}s.velero.io {name} -n velero")["status"]["phase"] != "Completed":
            raise Failure(self.velero(c, f"{kind} describe {name} --details"))

    def shell(self, c: Cluster, script: str) -> str:
        c.wait_for_workloads("archive")
        return c.kubectl("exec -n archive deployment/archive -c archive -- sh -ec", f"cd /files; {script}")
