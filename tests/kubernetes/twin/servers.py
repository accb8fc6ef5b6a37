"""Starts the two control planes on loopback, and stops them when the given stack closes."""
import base64
import contextlib
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import time

from tests.kubernetes.twin.api import Api, Broken

PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager")
CONTROLLERS = ("cronjob daemonset deployment disruption endpoints endpointslice garbage-collector job "
               "persistentvolumeclaim-protection replicaset replicationcontroller resourcequota statefulset").split()


def find_programs(folder: str | None) -> dict[str, str]:
    """Returns the paths of those of PROGRAMS that are in the folder, or else on PATH."""
    found = {name: shutil.which(name, path=folder) or shutil.which(name) for name in PROGRAMS}
    return {name: os.path.abspath(path) for name, path in found.items() if path}


def run(folder: pathlib.Path, *command: str) -> None:
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    if done.returncode != 0:
        raise Broken(f"{' '.join(command)}: {done.stdout}{done.stderr}")


def start_kubus(stack: contextlib.ExitStack, folder: pathlib.Path) -> Api:
    kubus, state = os.path.abspath(os.environ["KUBUS_BIN"] + "/kubus"), folder / "kubus"
    os.environ["KUBUS_SERVICE"] = "off"
    stack.callback(lambda: subprocess.run([kubus, "down", "--state", state], capture_output=True))
    run(folder, kubus, "up", "--no-node", "--name", f"twin{os.getpid()}", "--state", str(state),
        "--api-port", "0", "--bus-port", "0", "--wait", "300")
    return connect(state, folder)


def connect(state: pathlib.Path, folder: pathlib.Path) -> Api:
    """Returns a client of the Kubus cluster with this state. Writes its certificate and key to the folder."""
    config = dict(re.findall(r'([\w-]+): *"?([^\s"]+)', (state / "kubeconfig").read_text()))
    for part in ("certificate", "key"):
        (folder / f"kubus.{part}").write_bytes(base64.b64decode(config[f"client-{part}-data"]))
    return Api(int(config["server"].rsplit(":", 1)[1]), folder / "kubus.certificate", folder / "kubus.key")


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        ports = [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]
    return ports


def start_kubernetes(stack: contextlib.ExitStack, folder: pathlib.Path, programs: dict[str, str], controllers: bool = True) -> Api:
    started: dict[str, subprocess.Popen[bytes]] = {}

    def start(name: str, *options: str) -> None:
        with open(folder / f"{name}.log", "wb") as log:
            # Fewer garbage collections save CPU time.
            started[name] = subprocess.Popen([programs[name], *options], cwd=folder, stdout=log, stderr=log, env=os.environ | {"GOGC": "400"})
        stack.callback(started[name].wait)
        stack.callback(started[name].kill)

    run(folder, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "7",
        "-keyout", "admin.key", "-out", "admin.crt", "-subj", "/O=system:masters/CN=admin")
    port, etcd_port, peer_port = free_ports(3)
    etcd = f"http://127.0.0.1:{etcd_port}"
    start("etcd", "--data-dir=etcd", "--unsafe-no-fsync", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}",
          f"--listen-peer-urls=http://127.0.0.1:{peer_port}")
    start("kube-apiserver", f"--etcd-servers={etcd}", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", f"--secure-port={port}",
          "--endpoint-reconciler-type=none", "--cert-dir=certs", "--client-ca-file=admin.crt", "--service-cluster-ip-range=10.96.0.0/16",
          "--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file=admin.crt",
          "--service-account-signing-key-file=admin.key", "--enable-priority-and-fairness=false",
          "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition")
    api = Api(port, folder / "admin.crt", folder / "admin.key")
    deadline = time.monotonic() + 300
    while not ready(api):
        ended = [name for name, process in started.items() if process.poll() is not None]
        if ended or time.monotonic() > deadline:
            name = (ended or ["kube-apiserver"])[0]
            raise Broken(f"{name} didn't start:\n" + (folder / f"{name}.log").read_text()[-2000:])
        time.sleep(0.5)
    if not controllers:
        return api
    (folder / "kubeconfig").write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "twin",
        "contexts": [{"name": "twin", "context": {"cluster": "twin", "user": "twin"}}],
        "clusters": [{"name": "twin", "cluster": {"server": f"https://127.0.0.1:{port}", "insecure-skip-tls-verify": True}}],
        "users": [{"name": "twin", "user": {"client-certificate": "admin.crt", "client-key": "admin.key"}}]}))
    start("kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0", "--kube-api-qps=5000",
          "--kube-api-burst=5000", "--controllers=" + ",".join(f"{name}-controller" for name in CONTROLLERS))
    return api


def ready(api: Api) -> bool:
    try:
        return api.call("GET", "/readyz")[0] == 200
    except OSError:
        return False
