"""One boot of a machine, inside its new namespaces: starts Kubus or Kubernetes, does one work, and prints the figures as JSON.
It stops nothing, and the folder is its disk.

usage: machine.py FOLDER kubus|kubus-runc|kubernetes|kubernetes-tuned (pods PODS | reboot PODS | rest SECONDS | crash)
"""
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import time

from tests.bench import planes
from tests.bench.node import work
from tests.bench.planes import BIN, output

IMAGES = BIN.parent / "images"
PLUGINS = pathlib.Path("/usr/lib/cni")
SOCKET = "/run/containerd/containerd.sock"
SETUP = f"""
hostname node
mount --make-rshared /
mount -t tmpfs run /run
mkdir -p log cni /var/lib/cni
mount --bind log /var/log
mount --bind cni /var/lib/cni
ip link set lo up
ip link add outside up type bridge
ip address add {work.ADDRESS}/24 dev outside
ip route add default dev outside
"""
# With a second hierarchy beside those of version 1, crun refuses to work.
ONE_HIERARCHY = "! mountpoint -q /sys/fs/cgroup/unified || umount /sys/fs/cgroup/unified"


def start_kubus(folder: pathlib.Path, first: bool, *options: str) -> None:
    os.environ |= {"KUBUS_STATE": str(folder / "state"), "KUBUS_SERVICE": "off"}
    output(BIN / "kubus", "up", *options)
    if first:
        output(BIN / "kubus", "image", "import", IMAGES / "web.tar")
        planes.save_credentials(folder / "state/kubeconfig", folder)


def write_containerd_settings(folder: pathlib.Path, tuned: bool) -> None:
    """They are Debian's defaults and the usual bridge, unless they are `tuned` like those of Kubus."""
    ipam = {"type": "host-local", "dataDir": "/var/lib/cni/networks", "ranges": [[{"subnet": "10.244.0.0/24"}]], "routes": [{"dst": "0.0.0.0/0"}]}
    bridge = {"type": "bridge", "bridge": "pods", "mtu": 1500, "isGateway": True, "hairpinMode": True, "ipam": ipam, **({} if tuned else {"ipMasq": True})}
    plugins = folder / "plugins"
    plugins.mkdir()
    (plugins / "standard").symlink_to(PLUGINS)
    for name in ("loopback", "bridge", "portmap", "host-local"):
        (plugins / name).symlink_to(BIN / "kubus-cni" if tuned and name != "host-local" else PLUGINS / name)
    (folder / "net.d").mkdir()
    (folder / "net.d/10-pods.conflist").write_text(json.dumps(
        {"cniVersion": "0.4.0", "name": "pods", "plugins": [bridge, {"type": "portmap", "capabilities": {"portMappings": True}}]}))
    (folder / "containerd.toml").write_text(f"""version = 2
root = "{folder}/containerd"
plugins."io.containerd.internal.v1.opt".path = "{folder}/opt"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "kubus.local/pause:1"
restrict_oom_score_adj = true
cni = {{bin_dir = "{plugins}", conf_dir = "{folder}/net.d"}}
containerd.runtimes.runc = {{runtime_type = "io.containerd.runc.v2", options = {{BinaryName = "{"crun" if tuned else "runc"}"}}}}
""")


def start_kubernetes(stack: contextlib.ExitStack, folder: pathlib.Path, first: bool, tuned: bool) -> None:
    if first:
        write_containerd_settings(folder, tuned)
        # Without its default rate limit, so that the kubelet shows its best.
        (folder / "kubelet.json").write_text(json.dumps({
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "containerRuntimeEndpoint": f"unix://{SOCKET}",
            "cgroupDriver": "cgroupfs", "failSwapOn": False, "kubeAPIQPS": 5000, "kubeAPIBurst": 5000, "oomScoreAdj": 0,
            "imageGCHighThresholdPercent": 100, "evictionHard": {"memory.available": "100Mi"}}))
    with open(folder / "containerd.log", "ab") as log:
        subprocess.Popen(["containerd", "--config", "containerd.toml"], stdout=log, stderr=log, start_new_session=True)
    for image in ("pause", "web") if first else ():
        output("ctr", "--address", SOCKET, "--namespace", "k8s.io", "images", "import", IMAGES / f"{image}.tar")
    planes.start_kubernetes(stack, folder, agents=[
        ["kubelet", "--kubeconfig=kubeconfig", "--config=kubelet.json", f"--root-dir={folder}/kubelet", f"--cert-dir={folder}/kubelet/pki",
         f"--node-ip={work.ADDRESS}"],
        ["kube-proxy", "--kubeconfig=kubeconfig", "--cluster-cidr=10.244.0.0/16", "--conntrack-max-per-core=0", "--oom-score-adj=0",
         "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0"]])


def main() -> None:
    folder, side, name = pathlib.Path(sys.argv[1]), sys.argv[2], sys.argv[3]
    os.chdir(folder)
    output("sh", "-ec", SETUP + ("" if side == "kubernetes" else ONE_HIERARCHY))
    began, stack = time.monotonic(), contextlib.ExitStack()
    if side.startswith("kubus"):
        start_kubus(folder, name != "reboot", *(("--prefer-crun", "off") if side == "kubus-runc" else ()))
    else:
        start_kubernetes(stack, folder, name != "reboot", side == "kubernetes-tuned")
    node = work.Node(folder)
    if name == "pods":
        figures = work.run_pods(node, int(sys.argv[4]))
    elif name == "reboot":
        figures = work.await_return(node, int(sys.argv[4]), began)
    elif name == "crash":
        figures = work.time_crashes(node, BIN / "kubus")
    else:
        figures = work.count_writes(node, float(sys.argv[4]))
    print(json.dumps(figures), flush=True)
    os._exit(0)  # the power cut: nothing is stopped


if __name__ == "__main__":
    main()
