"""GETs with an ID token relative to GETs with a certificate, of users with the same role."""
import base64
import json
import os
import pathlib
import statistics
import subprocess
from types import ModuleType

PROVIDER = pathlib.Path(__file__).resolve().parents[1] / "e2e/sso/provider/lib.sh"
PATH = "/api/v1/namespaces/default/configmaps/first"


def certificate_kubeconfig(bench: ModuleType, state: str) -> str:
    """Returns a kubeconfig of the group developers: the administrator's requests would skip the roles."""
    key, certificate, path = (f"{state}/bench.{end}" for end in ("key", "crt", "kubeconfig"))
    bench.output("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=carl/O=developers", "-keyout", key, "-out", certificate,
                 "-CA", f"{state}/pki/ca.crt", "-CAkey", f"{state}/pki/ca.key", "-addext", "basicConstraints=CA:FALSE")
    ca, certificate, key = (base64.b64encode(pathlib.Path(file).read_bytes()).decode() for file in (f"{state}/pki/ca.crt", certificate, key))
    port = json.loads(pathlib.Path(state, "config.json").read_text())["apiPort"]
    pathlib.Path(path).write_text(json.dumps({
        "clusters": [{"cluster": {"server": f"https://127.0.0.1:{port}", "certificate-authority-data": ca}}],
        "users": [{"user": {"client-certificate-data": certificate, "client-key-data": key}}]}))
    return path


def measure(bench: ModuleType, directory: str, small: bool, out: dict[str, float]) -> None:
    """Both take short turns, so that other work on the machine slows them alike."""
    script = 'source "$0" && install_provider && start_provider "$1" && echo "$issuer" "$(log_in ann)" && { read -r; stop_provider; }'
    with subprocess.Popen(["bash", "-c", script, PROVIDER, f"{directory}/provider"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as provider:
        assert provider.stdout
        issuer, token = provider.stdout.readline().split()
        cluster = bench.Cluster(f"{directory}/oidc", args=(
            "--oidc-issuer-url", issuer, "--oidc-client-id", "kubus", "--oidc-ca-file", f"{directory}/provider/ca.crt",
            "--oidc-username-claim", "email", "--oidc-groups-claim", "groups"))
        try:
            binding = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "developers"},
                       "roleRef": {"kind": "ClusterRole", "name": "view"}, "subjects": [{"kind": "Group", "name": "developers"}]}
            bench.output(bench.BIN / "kubus", "apply", "-f", "-", "--state", cluster.state, input=json.dumps(binding))
            kubeconfig = certificate_kubeconfig(bench, cluster.state)

            def rate(variables: dict[str, str]) -> float:
                result = json.loads(bench.output(bench.BIN / "https-load", kubeconfig, "gets", PATH, 500, env=os.environ | variables))
                if result["failed"]:
                    raise SystemExit(f"{result['failed']} GETs have failed")
                return float(result["per_s"])

            rounds = [(rate({}), rate({"BEARER_TOKEN": token})) for _ in range(1 + (7 if small else 25))][1:]
            out["oidc.certificate_gets_per_s"] = statistics.median(plain for plain, _ in rounds)
            out["oidc.token_gets_per_s"] = statistics.median(with_token for _, with_token in rounds)
            out["oidc.get_ratio"] = round(statistics.median(with_token / plain for plain, with_token in rounds), 3)
        finally:
            cluster.down()
