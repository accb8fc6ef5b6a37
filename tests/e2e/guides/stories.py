"""The stories in which the guides run. Each does only what a page says in prose, and checks the outcome from outside."""
import functools
import os
import re
import shutil
from collections.abc import Callable
from dataclasses import dataclass

from lab import Machine, host, wait_for
from page import Page
from world import HERE, ROOT, World, check, copy, sh

NOTES = "https://notes.example.com"
STATE = ".kubus/default"


def tutorial(w: World) -> None:
    m1 = w.install(w.machine())
    sh(m1, "kubus up")
    with Page("start/tutorial", w.named) as page:
        page.through(3)
        wait_for("no Problem opens", lambda: "Crashing" in sh(m1, "kubus get problems -A"))
        wait_for("the kubelet reports no output", lambda: "bad address" in sh(m1, "kubus why deployment/api -n tutorial"))
        page.through(7)
        check("80B0" not in sh(m1, "kubus get configmap/api-config -n tutorial -o yaml"), "the mistake stays")
        page.through(8)
    w.check_rest(m1)


def events(w: World) -> None:
    m1, laptop = w.install(w.machine()), w.install(w.machine("laptop"))
    for machine in (m1, laptop):
        w.offer_library(machine)
    sh(m1, "kubus up")
    with Page("guides/monitor", w.named) as monitor:
        monitor.through(4)
    with Page("guides/replay", w.named) as page:
        page.through(3)
        monitor.await_line("has crashed")
        for file in ("incident.kubus", "monitor.py"):
            copy(m1, file, laptop)
        page.through(5)
    sh(laptop, f"chown -R nobody .; chmod o+x {w.work}")
    played = sh(laptop, "setpriv --reuid nobody --regid nogroup --clear-groups kubus replay --file incident.kubus --run -- venv/bin/python monitor.py")
    live = sh(m1, f"grep crashed {monitor.running_output()}")
    check(all(line in played for line in live.splitlines()), f"without root, the replay lacks the crashes of the live cluster:\n{live}")
    w.check_rest(m1)


def manifests(w: World) -> None:
    m1 = w.install(w.machine())
    sh(m1, "kubus up")
    with Page("guides/manifests", w.named) as page:
        page.through(2)
        check(sh(m1, "kubus get configmap/api-config -n tutorial -o jsonpath={.data.PORT}").strip() == "8080", "a refused command has changed the port")
        for step, replicas in ((3, "2"), (4, "3"), (5, "2")):
            page.through(step)
            found = sh(m1, "kubus get deployment/api -n tutorial -o jsonpath={.spec.replicas}").strip()
            check(found == replicas, f"step {step} leaves {found} replicas")
        page.through(6)
    wait_for("the namespace isn't deleted", lambda: "tutorial" not in sh(m1, "kubus get namespaces"))
    w.check_rest(m1)


def subscribe(w: World) -> None:
    got, phone = w.start_targets(), "https://ntfy.example.com/ops/json?poll=1"
    m1 = w.install(w.machine())
    sh(m1, "kubus up")
    with Page("guides/subscribe", w.named) as page:
        page.through(3)
        w.await_page(phone, "None serves", seconds=60)
        w.await_page(phone, "kubus-admin changed configmap/api-config (PORT)")
        page.through(4)
        w.await_page(phone, "Resolved: deployment/api", seconds=90)
        wait_for("no e-mail reports the end", lambda: "Resolved: deployment/api" in (got / "mail").read_text())
        check(page.through(5).count("Active") == 4, "a Subscription isn't Active")
    wait_for("the inventory hasn't caught up", lambda: "created deployment/api" in (got / "events").read_text())
    w.check_rest(m1)


def pipeline(w: World) -> None:
    m1, runner = w.install(w.machine()), w.install(w.machine("runner"))
    sh(m1, "kubus up")
    with Page("guides/pipeline", w.named) as page:
        page.through(1)
        copy(m1, "ci.yaml", runner)
        page.through(4)
        good = sh(m1, spec := "kubus get deployment/shop -n shop -o jsonpath={.spec}")
        check('"replicas":2' in good, "the good release isn't in force")
        page.through(6)
    check(sh(m1, spec) == good, "a bad release is in force")
    w.check_rest(m1)


def deploy(w: World) -> None:
    m1, laptop = w.machine(), w.machine("laptop")
    w.point("notes.example.com", m1.address)
    with Page("start/install", w.named) as page:
        page.through(2)
    with Page("guides/deploy", w.named) as page:
        page.through(1)
        copy(m1, "ann.yaml", laptop)
        page.through(3)
        w.fetch(NOTES, b"text=first")
        with w.visitors(NOTES) as failures:
            page.through(4)
            w.await_page(NOTES, "<h1>Our notes")
            page.through(5)
            w.await_page(NOTES, "<h1>Notes")
            check(not failures, f"a release or its undo has failed requests: {failures}")
            page.through(6)
    w.await_page(NOTES, "<li>first")
    first_month(w)
    one_server(w)
    with Page("guides/undo-a-migration", w.named) as page:
        page.through(5)
    w.check_rest(m1)


def first_month(w: World) -> None:
    w.point("ideas.example.com", w.named["m1"].address)
    w.fetch(NOTES, b"text=spam")
    with Page("guides/first-month", w.named) as page:
        page.through(2)
        check("written timestamp" in sh(w.named["laptop"], "cat notes/notes.sql"), "the dump lacks the migration")
        check("[2]" in page.through(3), "the one-off command doesn't see the notes")
        page.through(6)
    w.await_page(NOTES, "<ul><li>first")
    w.await_page("https://ideas.example.com", "<ul></ul>")


def one_server(w: World) -> None:
    m1 = w.named["m1"]
    w.configure_rclone(m1)
    with Page("guides/one-server", w.named) as page:
        page.through(3)
        w.fetch(NOTES, b"text=unsaved")
        page.through(4)
        w.await_page(NOTES, "<ul><li>first")
        check("unsaved" not in w.fetch(NOTES), "the database isn't restored")
        before = sh(m1, containers := "kubus get pods -n notes -l kubus.io/compose-service=db -o 'jsonpath={..containerID}'")
        page.through(5)
    check(bool(before) and sh(m1, containers) == before, "the installation has restarted the database")


def production(w: World) -> list[Machine]:
    """Returns m1 to m6. The first three are the cluster, with the database on m2 and the note "saved" in the backups."""
    machines = [w.machine() for _ in range(6)]
    m1, m2, laptop = machines[0], machines[1], w.machine("laptop")
    w.point("notes.example.com", "10.77.0.101")
    with Page("guides/production", w.named) as page:
        check(page.through(3).count("follower") == 2, "the control plane lacks members")
        copy(m1, "ann.yaml", laptop)
        sh(m1, "kubus cordon m1 m3")
        release = Page("guides/deploy", w.named)
        release.waiting = [block for block in release.waiting if block.step >= 2]
        release.through(3)
        sh(m1, "kubus uncordon m1 m3")
        w.fetch(NOTES, b"text=saved")
        w.configure_rclone(m1, m2)
        page.through(6)
    return machines


def replacement(w: World) -> None:
    m1, m2, _, m4, *_ = production(w)
    w.install(m4)
    backups = w.stored_files()
    with Page("guides/restore-drill", w.named) as page:
        page.through(2)
        check(" saved\n" in page.through(3), "the trial lacks the note")
        page.through(4)
    check(w.stored_files() == backups, "the drill has changed the backups")
    with Page("guides/replace-a-machine", w.named) as page:
        page.through(1)
        page.next_block()
        w.fetch(NOTES, b"text=unsaved")
        check("only copy" in sh(m1, "kubus why node/m2"), "the page's check for remaining files can't fail")
        check("only copy" not in page.through(2), "files stay on m2")
        page.through(3)
        m2.destroy()
        w.configure_rclone(m4)
        check("has no schedule typo" in sh(m4, "kubus backup --to offsite:kubus --define typo 2>&1"), "a wrong name passes")
        page.through(4)
    w.await_page(NOTES, "<li>unsaved")
    sh(m1, "kubus exec -n notes deployment/db -- sh -c 'PGPASSWORD=$POSTGRES_PASSWORD createdb -h 127.0.0.1 -U postgres second'")
    check("consistent copy of postgres" in sh(m1, "kubus backup --volumes --to offsite:kubus"), "a second database fails the backup")
    w.check_rest(m1)


def await_standby(machine: Machine, namespace: str) -> None:
    wait_for("the standby isn't current", lambda: "Current" in sh(machine, f"kubus get volumestandbys -n {namespace}"))


def death(w: World) -> None:
    m1, m2, *_ = production(w)
    psql = "kubus exec -n shop deployment/db -- sh -c 'PGPASSWORD=$POSTGRES_PASSWORD psql -h 127.0.0.1 -U postgres -c \"{}\"'"
    with Page("guides/standby", w.named) as page:
        page.through(1)
        sh(m1, "kubus cordon m1 m3")
        page.through(2)
        sh(m1, psql.format("create table orders as select 4711"))
        sh(m1, "kubus uncordon m1 m3")
        await_standby(m1, "shop")
        page.through(4)
    copy(m1, "ops.yaml", w.install(w.named["laptop"]))
    m2.destroy()
    wait_for("the chat has no alert", lambda: "node/m2" in (w.work / "internet/requests.log").read_text(), 180)
    with Page("guides/dead-machine", w.named) as page:
        page.through(2)
        check("4711" in sh(m1, psql.format("table orders")), "the standby lacks the order")
        page.through(4)
    w.await_page(NOTES, "<li>saved")
    await_standby(m1, "shop")
    w.check_rest(m1)


def leak(w: World, m1: Machine, *others: Machine) -> None:
    laptop = w.install(w.named["laptop"])
    copy(m1, f"{STATE}/kubeconfig", laptop, "stolen.yaml")
    sh(laptop, "export KUBECONFIG=stolen.yaml; kubus user create intruder --role cluster-admin >user.yaml; kubectl create token default >account")
    sh(m1, "kubus token create")
    # The thief doesn't verify the server, so only the cluster's refusal counts.
    attempts = [f"kubectl auth whoami --insecure-skip-tls-verify --kubeconfig {credential} 2>&1 || true"
                for credential in ("stolen.yaml", "user.yaml", "user.yaml --token $(cat account)")]
    check(all("Username" in sh(laptop, attempt) for attempt in attempts), "the thief has no access to lose")
    with Page("guides/after-a-leak", w.named) as page:
        check("users.kubus.io/intruder" in page.through(2), "the audit lacks the thief's user")
        page.next_block()
        for member in others:
            for file in ("routes-ca.crt", "routes-ca.key"):
                copy(m1, f"{STATE}/pki/{file}", member)
        page.through(3)
        with w.visitors(NOTES) as failures:
            page.through(4)
        copy(m1, f"{STATE}/pki/ca.crt", laptop, "ca.crt")
        page.through(6)
    check(not failures, f"the new keys have disturbed the application: {failures}")
    check(all(re.search("You must be logged in|remote error: tls", sh(laptop, attempt)) for attempt in attempts), "the thief still has access")
    check("bootstrap-token" not in sh(m1, "kubus get secrets -n kube-system"), "a machine can still join")


def disaster(w: World) -> None:
    """The restore follows a leak, so it needs the keys that were replaced."""
    *old, m4, m5, _ = production(w)
    leak(w, *old)
    for machine in old:
        machine.destroy()
    with Page("guides/all-machines-lost", w.named) as page:
        page.through(4)
        w.await_page(NOTES, "<li>saved")
        copy(m4, ".config/rclone/rclone.conf", m5)
        page.through(5)
    sh(w.named["laptop"], "kubectl --kubeconfig ann.yaml get pods")
    w.check_rest(m4)


def offline(w: World) -> None:
    m1, _ = w.machine(), w.machine("laptop")
    sh(m1, "ip route delete default; ip route add unreachable 10.77.0.254; rm kubus-*")
    with Page("guides/offline", w.named) as page:
        page.through(4)
    sh(m1, "test -s /opt/kubus/manual/index.html")
    w.check_rest(m1)


def start_old_cluster(w: World, machine: Machine) -> None:
    for tool in ("etcd", "kubectl", "kubelet", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy"):
        shutil.copy(shutil.which(tool) or tool, machine.disk / "usr/local/bin")
    shutil.copytree(ROOT / "tests/bench", machine.disk / "root/tests/bench")
    sh(machine, f"KUBUS_BIN={w.work}/build/bin python3 - {machine.address}", (HERE / "old_cluster.py").read_text())


def move(w: World) -> None:
    m1, m2 = w.install(w.machine()), w.machine()
    sh(m1, "kubus up; kubus image import /opt/kubus/images/web.tar")
    start_old_cluster(w, m2)
    sh(m2, "kubectl --kubeconfig /etc/rancher/k3s/k3s.yaml apply -f -", (HERE / "old_shop.yaml").read_text())
    w.await_page(f"http://{m2.address}:30080", "m2", seconds=240)
    with Page("guides/move-from-k3s", w.named) as page:
        page.next_block()
        copy(m2, "old.yaml", m1)
        page.through(3)
        page.next_block()
        copy(m2, "files.tar", m1)
        page.through(5)
    w.await_page(f"http://{m1.address}", "m2\nm1\n", seconds=60)
    w.check_rest(m1)


def upgrade(w: World) -> None:
    os.mkdir(released := w.work / "released")
    host("mount", "--bind", "-o", "ro", ROOT / "build/released-f0d876ce/build", released)
    m1, m2 = w.machine(), w.machine()
    for machine in (m1, m2):  # an upgrade replaces the programs, so each machine needs its own
        sh(machine, f"mkdir /opt/earlier; cp -a {released}/bin {released}/images /opt/earlier")
    (w.work / "tools/kubus").symlink_to("/opt/earlier/bin/kubus")
    sh(m1, f"kubus up; kubus image import {released}/images/web.tar")
    sh(m2, sh(m1, "kubus token create"))
    sh(m1, f"kubus apply -f {w.work}/examples/shop.yaml; kubus rollout status deployment/shop")
    before = sh(m1, containers := "kubus get pods -o 'jsonpath={.items[*].status.containerStatuses[*].containerID}'")
    w.await_page(url := f"http://{m2.address}:30080", "hello")
    with Page("guides/upgrade", w.named) as page, w.visitors(url) as failures:
        page.through(3)
    check(not failures and sh(m1, containers) == before, f"the upgrade has disturbed the application: {failures}")
    versions = [row.split()[-1] for row in sh(m1, "kubus version").splitlines() if row.startswith((m1.name, m2.name))]
    check(versions == 2 * [sh(m1, "/opt/kubus/bin/kubus --version").split()[1]], f"a machine isn't upgraded: {versions}")
    w.check_rest(m1)


def reboot(w: World) -> None:
    m1, *others = machines = [w.install(w.machine()) for _ in range(3)]
    sh(m1, "kubus up --schedulable --ingress-address 10.77.0.101 --pool 256Mi")
    join = sh(m1, "kubus token create --control-plane")
    for machine in others:
        sh(machine, f"{join.strip()} --pool 256Mi")
    sh(m1, f"kubus image import /opt/kubus/images/web.tar; kubus apply -f {w.work}/examples/shop.yaml; kubus scale deployment/shop --replicas 1")
    sh(m1, "kubus apply -f -", "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: shop}, "
                               "spec: {defaultBackend: {service: {name: shop, port: {number: 80}}}}}")
    sh(m1, "cat >compose.yaml; kubus compose up",
       "{name: rows, volumes: {data: {x-kubus-standby: true, x-kubus-size: 16m}}, "
       "services: {db: {image: 'kubus.local/web:1', init: true, command: [-c, 'exec sleep 1000'], volumes: ['data:/data']}}}")
    await_standby(m1, "rows")
    in_database = "kubus exec -n rows deployment/db --"
    w.await_page(url := "http://10.77.0.101", "hello", seconds=120)
    with w.visitors(url) as failures:
        for machine in machines:
            with Page("guides/reboot", {"m1": machine}) as page:
                sh(machine, f"{in_database} sh -c 'echo {machine.name} >>/data/rows'")
                page.through(2)
                machine.power_off(synced=True)
                check(machine.name in sh(others[0] if machine is m1 else m1, f"{in_database} cat /data/rows"), "the database lacks its last row")
                machine.power_on()
                w.mount_disk(machine)
                sh(machine, "kubus up --wait 0")
                wait_for(f"{machine.name} isn't back", functools.partial(sh, machine, "kubus doctor"))
                await_standby(machine, "rows")
                page.through(3)
    check(not failures, f"the reboots have failed requests: {failures}")
    w.check_rest(m1)


def night(w: World) -> None:
    m1, m2, m3 = (w.install(w.machine()) for _ in range(3))
    sh(m1, "kubus up --schedulable --pool 256Mi")
    join = sh(m1, "kubus token create --control-plane")
    for machine in (m2, m3):
        sh(machine, f"{join.strip()} --pool 256Mi")
    sh(m1, "kubus image import /opt/kubus/images/web.tar; kubus cordon m1 m3; mkdir shop; cd shop; cat >compose.yaml; kubus compose up",
       "{volumes: {orders: {x-kubus-standby: true, x-kubus-size: 16m}}, "
       "services: {db: {image: 'kubus.local/web:1', init: true, command: [-c, 'exec sleep 1000'], volumes: ['orders:/data']}}}")
    in_database = "kubus exec -n shop deployment/db --"
    sh(m1, f"{in_database} sh -c 'echo 4711 >/data/rows'; kubus uncordon m1 m3")
    await_standby(m1, "shop")
    before = sh(m1, pods := "kubus get pods -n shop -o name")
    with Page("guides/automatic-failover", w.named) as page:
        page.through(2)
    check(sh(m1, pods) == before, "the database has restarted")
    m2.destroy()
    wait_for("the database isn't back", lambda: "4711" in sh(m1, f"{in_database} cat /data/rows"), 90)


@dataclass
class Story:
    play: Callable[[World], None]
    needs_archive: bool = True
    needs_internet: bool = True
    needs_wheels: bool = False


STORIES = {story.play.__name__: story for story in (
    Story(tutorial, needs_archive=False, needs_internet=False), Story(pipeline, needs_archive=False, needs_internet=False),
    Story(events, needs_archive=False, needs_internet=False, needs_wheels=True), Story(manifests, needs_archive=False, needs_internet=False),
    Story(subscribe, needs_archive=False, needs_internet=False),
    Story(deploy), Story(replacement), Story(death), Story(disaster), Story(offline),
    Story(move, needs_internet=False), Story(upgrade, needs_internet=False), Story(reboot, needs_archive=False, needs_internet=False),
    Story(night, needs_archive=False, needs_internet=False))}
