"""Checks the counts of each case in a Pod of its own, and then restarts, limits and other filters."""
import contextlib
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor, wait

from cases import CASES, GET, connect, exchange, serve, start_servers
from lab import NODE, Pod, Tap, sh, until


def check_cases():
    tap = Tap()

    def run(action):
        pod = tap.watch(Pod())
        with pod.entered():
            if callable(action):
                return pod, action()
            return pod, subprocess.run(["bash", "-c", action], input=b"", capture_output=True, timeout=60).stderr

    with ThreadPoolExecutor(4) as pool:
        runs = {name: pool.submit(run, action) for name, (action, _) in CASES.items()}
        while wait(runs.values(), timeout=1).not_done:
            tap.drain()
    time.sleep(5.1)  # anything that still seems to wait is now overdue
    tap.drain()
    failed = []
    for name, (_, expected) in CASES.items():
        pod, output = runs[name].result()
        print(name, dict(+tap.totals[pod.name]))
        if wrong := tap.differences(pod, expected):
            print(f"  FAILED: {wrong}, expected {expected}: {output}")
            failed.append(name)
    assert not failed, failed


def filters(pod):
    return sh(f"tc filter show dev {pod.name} ingress; tc filter show dev {pod.name} egress")


def check_restart():
    """A new Tap counts the open connections for their client only, also if the server's port looks like a client's."""
    old, tap = Tap(), Tap()
    client, server = old.watch(Pod()), old.watch(Pod())
    old.process.communicate()
    with server.entered():
        serve(50051, lambda _: b"HTTP/1.1 500 \r\n\r\n")
    with client.entered():
        pool = [connect(50051, host=server.address), connect(443, tls=True)]
    for connection in pool:
        exchange(connection, GET)
    assert not tap.ask("watch", client.name, client.address6)
    tap.watch(server)
    for connection in pool:
        exchange(connection, *[GET.replace(b"/", b"/?" + b"x" * 40, 1)] * 3)
    assert filters(client).count("direct-action") == 2
    tap.ask("forget", client.name)
    rows = {(row["id"], row["address"], row["port"], row["protocol"], row["counts"]["answers"], row["counts"]["errors"]) for row in tap.drain()}
    assert rows == {(client.name, server.address, 50051, 1, 3, 3), (client.name, NODE, 443, 3, 3, 0)}, rows
    assert not filters(client)


def check_limits():
    tap = Tap()
    scanner, neighbour = tap.watch(Pod()), tap.watch(Pod())
    with scanner.entered():
        for port in [*range(20000, 20500), *[3] * 30000]:
            with socket.socket() as attempt, contextlib.suppress(OSError):
                attempt.setblocking(port != 3)
                attempt.connect((NODE, port))
    with neighbour.entered():
        exchange(connect(80), GET)
    assert len(tap.drain()) == 32 + 1 + 1
    assert tap.totals[scanner.name]["refused"] == 500
    assert not tap.differences(neighbour, dict(accepted=1, answers=1))


def check_other_filters():
    tap, shared, shaped = Tap(), Pod(), Pod()
    sh(f"""tc qdisc add dev {shaped.name} ingress; tc qdisc add dev {shared.name} clsact
        tc filter add dev {shared.name} ingress u32 match u32 0 0""")
    before = filters(shared)
    assert "another ingress qdisc" in tap.ask("watch", shaped.name, shaped.address)
    assert "no veth" in tap.ask("watch", "nobody", "10.9.0.250")
    assert filters(tap.watch(shared)) != before
    assert not tap.ask("remove")
    assert filters(shared) == before and not filters(shaped)


def check_plugin_programs():
    """Each call counts once, whether the plugin's programs come before or after the Tap, and again if they return to the head."""
    tap, pod = Tap(), Pod()
    if not pod.accept_before_filters():
        return print("this kernel has no tcx")
    tap.watch(pod)
    later = tap.watch(Pod())
    for calls in (1, 2):
        for each in (pod, later):
            assert each.accept_before_filters()
            tap.drain()
            with each.entered():
                exchange(connect(80), GET)
            tap.drain()
            assert not tap.differences(each, dict(accepted=calls, answers=calls)), tap.totals


start_servers()
until(lambda: all(f":{port} " in sh("ss -ltn") for port in (53, 3306, 6380)) and subprocess.call(["pg_isready", "-qh", NODE]) == 0)
check_restart()
check_limits()
check_other_filters()
check_plugin_programs()
check_cases()
