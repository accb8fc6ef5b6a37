"""The time that a mutating webhook adds to a create over HTTPS, beyond the webhook's own."""
import pathlib
import statistics
import sys
import time
from types import ModuleType

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
from tests.e2e.webhook_server import CONFIGURATIONS, WebhookServer, add_field
from tests.kubernetes.twin.servers import connect

WARM_UP = 100


def measure(bench: ModuleType, directory: str, small: bool, out: dict[str, float]) -> None:
    """Creates ConfigMaps one after another, in turns without the webhook and with it."""
    cluster = bench.Cluster(f"{directory}/webhooks")
    server = WebhookServer(pathlib.Path(directory))
    try:
        api = connect(pathlib.Path(cluster.state), pathlib.Path(directory))
        path = f"{CONFIGURATIONS}/mutatingwebhookconfigurations"
        plain, reviewed = [], []

        def create() -> float:
            began = time.perf_counter()
            api.must("POST", "/api/v1/namespaces/default/configmaps", {"metadata": {"generateName": "m-"}, "data": {"k": "v" * 500}})
            return time.perf_counter() - began

        for _ in range(2 if small else 10):
            plain += [create() for _ in range(3 * WARM_UP)][WARM_UP:]
            api.must("POST", path, server.configuration("bench", "configmaps", lambda r: add_field("/data/seen", "yes")))
            reviewed += [create() - server.seconds[-1] for _ in range(3 * WARM_UP)][WARM_UP:]
            api.must("DELETE", f"{path}/bench")
        out["webhook.own_ms.p50"] = round(statistics.median(server.seconds) * 1000, 3)
        out["webhook.create_without_ms.p50"] = round(statistics.median(plain) * 1000, 3)
        out["webhook.added_ms.p50"] = round((statistics.median(reviewed) - statistics.median(plain)) * 1000, 3)
    finally:
        server.shutdown()
        cluster.down()
