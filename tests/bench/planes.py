"""Starts Kubus or a Kubernetes control plane for a comparison, and stops it when the given stack closes."""
import base64
import contextlib
import json
import os
import pathlib
import re
import ssl
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import NoReturn

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("KUBUS_BIN", ROOT / "build/release/bin")).absolute()
START_PATIENCE_S = 300
OLDEST_ETCD = (3, 6)


@dataclass
class ControlPlane:
    """Its folder has ca.crt, admin.crt and admin.key."""
    server: str
    pids: Callable[[], dict[str, int]]  # of the processes that run now, by name
    data: pathlib.Path  # the folder of the store or of etcd
    start_s: float


def output(*argv: object, cwd: pathlib.Path | None = None) -> str:
    done = subprocess.run([str(a) for a in argv], cwd=cwd, capture_output=True, text=True)
    if done.returncode:
        raise SystemExit(f"{' '.join(map(str, argv))}\n{done.stdout}{done.stderr}")
    return done.stdout


def require_current_etcd() -> None:
    """Refuses an etcd on PATH that is older than the one that Kubernetes ships with: it would flatter each ratio."""
    found = re.search(r"etcd Version: (\d+)\.(\d+)", output("etcd", "--version"))
    if not found or (int(found[1]), int(found[2])) < OLDEST_ETCD:
        raise SystemExit("the comparison needs etcd {}.{} or later; `tests/tools etcd` builds it".format(*OLDEST_ETCD))


def save_credentials(kubeconfig: pathlib.Path, folder: pathlib.Path) -> str:
    """Writes ca.crt, admin.crt and admin.key, and returns the server's URL."""
    config: dict[str, str] = dict(re.findall(r'([\w-]+): *"?([^\s"]+)', kubeconfig.read_text()))
    for file, field in (("ca.crt", "certificate-authority"), ("admin.crt", "client-certificate"), ("admin.key", "client-key")):
        (folder / file).write_bytes(base64.b64decode(config[f"{field}-data"]))
    return config["server"]


def start_kubus(stack: contextlib.ExitStack, folder: pathlib.Path, *options: object) -> ControlPlane:
    """`options`: more options of `kubus up`."""
    state = folder / "state"
    os.environ["KUBUS_SERVICE"] = "off"
    stack.callback(lambda: subprocess.run([BIN / "kubus", "down", "--state", state], stdout=subprocess.DEVNULL))
    began = time.monotonic()
    output(BIN / "kubus", "up", "--no-node", "--name", f"peer{os.getpid()}", "--state", state, "--address", "127.0.0.1",
           "--wait", START_PATIENCE_S, *options)
    start_s = time.monotonic() - began
    server = save_credentials(state / "kubeconfig", folder)

    def pids() -> dict[str, int]:
        status = json.loads((state / "run/status.json").read_text())
        return {"supervisor": status["pid"]} | {c["name"]: c["pid"] for c in status["components"] if c["pid"]}

    return ControlPlane(server, pids, state / "store", start_s)


def start_kubernetes(stack: contextlib.ExitStack, folder: pathlib.Path, *controller_options: str,
                     agents: Sequence[list[str]] = ()) -> ControlPlane:
    """`agents`: the commands of a node's programs, which start as soon as the API answers. A second call continues with the folder's state."""
    server, etcd = "https://127.0.0.1:6443", "http://127.0.0.1:2379"
    started: dict[str, subprocess.Popen[bytes]] = {}

    def start(name: str, *options: str) -> None:
        with open(folder / f"{name}.log", "wb") as log:
            # In its own session, like Kubus: the kernel shares the processors between sessions.
            process = subprocess.Popen([name, *options], cwd=folder, stdout=log, stderr=log, start_new_session=True)
        started[name] = stack.enter_context(process)
        stack.callback(started[name].kill)

    def wait_for(url: str) -> None:
        deadline = time.monotonic() + START_PATIENCE_S
        while not answers(url, folder):
            ended = [name for name, process in started.items() if process.poll() is not None]
            if ended or time.monotonic() > deadline:
                name = (ended or list(started))[-1]
                raise SystemExit(f"{url} doesn't answer. The log of {name} ends:\n" + (folder / f"{name}.log").read_text()[-2000:])
            time.sleep(0.1)

    for name, subject in (("admin", "/O=system:masters/CN=admin"), ("ca", "/CN=server")):
        if (folder / f"{name}.crt").exists():
            continue
        output("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1", "-subj", subject,
               "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", f"{name}.key", "-out", f"{name}.crt", cwd=folder)
    (folder / "kubeconfig").write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "peer",
        "contexts": [{"name": "peer", "context": {"cluster": "peer", "user": "peer"}}],
        "clusters": [{"name": "peer", "cluster": {"server": server, "certificate-authority": "ca.crt"}}],
        "users": [{"name": "peer", "user": {"client-certificate": "admin.crt", "client-key": "admin.key"}}]}))
    serving = ("--bind-address=127.0.0.1", "--tls-cert-file=ca.crt", "--tls-private-key-file=ca.key")
    began = time.monotonic()
    require_current_etcd()
    start("etcd", "--data-dir=etcd", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}",
          "--listen-peer-urls=http://127.0.0.1:2380", "--quota-backend-bytes=8000000000")
    start("kube-apiserver", *serving, f"--etcd-servers={etcd}", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
          "--client-ca-file=admin.crt", "--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/16",
          "--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file=ca.crt",
          "--service-account-signing-key-file=ca.key")
    wait_for(f"{server}/readyz")
    start_s = time.monotonic() - began
    # Without their default rate limits, so that Kubernetes shows its best.
    client = ("--kubeconfig=kubeconfig", "--leader-elect=false", "--kube-api-qps=5000", "--kube-api-burst=5000")
    start("kube-scheduler", *client, *serving, "--secure-port=10259")
    start("kube-controller-manager", *client, "--secure-port=0", "--service-account-private-key-file=ca.key", *controller_options)
    for agent in agents:
        start(*agent)
    wait_for("https://127.0.0.1:10259/readyz")
    wait_for(f"{server}/api/v1/namespaces/default/serviceaccounts/default")  # the controllers run
    return ControlPlane(server, lambda: {name: p.pid for name, p in started.items() if p.poll() is None}, folder / "etcd", start_s)


def answers(url: str, folder: pathlib.Path) -> bool:
    tls = ssl.create_default_context(cafile=folder / "ca.crt")
    tls.load_cert_chain(folder / "admin.crt", folder / "admin.key")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
    try:
        with opener.open(url, timeout=5):
            return True
    except OSError:
        return False


def install(*tools: str) -> None:
    """Puts these programs of tests/tools on PATH."""
    os.environ["PATH"] = f"{output(ROOT / 'tests/tools', *tools).strip()}:{os.environ['PATH']}"


def enter_namespace() -> NoReturn:
    """Starts this program again with the option --in-namespace, in a network namespace that has only loopback."""
    user = () if os.geteuid() == 0 else ("--map-root-user",)
    os.execvp("unshare", ["unshare", "--net", *user, "sh", "-c", 'ip link set lo up && exec "$@"', "sh",
                          sys.executable, *sys.orig_argv[1:], "--in-namespace"])
