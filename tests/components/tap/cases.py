"""What a Pod does, as a shell command or a function, and the counts that it must cause."""
import contextlib
import os
import pathlib
import socket
import socketserver
import ssl
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
from lab import ANY, NODE, NODE6, SOME

GET = b"GET / HTTP/1.1\r\nHost: a\r\n\r\n"
kept: list[object] = []  # connections and servers that stay open


def serve(port, reply):
    def handle(connection, *_):
        with contextlib.suppress(OSError):
            while data := connection.recv(65536):
                connection.sendall(reply(data))

    server = socketserver.ThreadingTCPServer(("", port), handle)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def drop_after_goodbye():
    """The server says close_notify in place of an answer, and closes only after the client has."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("valid", "key")

    def handle(connection, *_):
        with contextlib.suppress(OSError), context.wrap_socket(connection, server_side=True) as secure:
            secure.recv(65536)
            secure.unwrap().recv(1)

    server = socketserver.ThreadingTCPServer(("", 7443), handle)
    threading.Thread(target=server.serve_forever, daemon=True).start()


def start_servers():
    drop_after_goodbye()
    serve(7000, lambda _: b"")
    serve(7001, lambda _: time.sleep(0.4) or b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
    serve(7002, lambda data: data[1:])
    method = grpc.unary_unary_rpc_method_handler(lambda seconds, _: time.sleep(float(seconds)) or b"x" * 40)
    server = grpc.server(ThreadPoolExecutor(32), [grpc.method_handlers_generic_handler("s", {"m": method})])
    server.add_insecure_port(f"{NODE}:9000")
    server.add_secure_port(f"{NODE}:9001", grpc.ssl_server_credentials([(pathlib.Path("key").read_bytes(), pathlib.Path("valid").read_bytes())]))
    server.start()
    kept.append(server)


def call_grpc(port, deadline, *delays):
    """Runs in a process of its own, because gRPC connects from other threads. The channel is idle before it closes."""
    target = f"{NODE}:{port}"
    channel = grpc.insecure_channel(target) if port == "9000" else grpc.secure_channel(target, grpc.ssl_channel_credentials(pathlib.Path("valid").read_bytes()))
    grpc.channel_ready_future(channel).result()
    for delay in delays:
        with contextlib.suppress(grpc.RpcError):
            channel.unary_unary("/s/m")(delay.encode().ljust(40), timeout=float(deadline) if float(delay) else None)
    time.sleep(0.3)


def connect(port, tls=False, host=NODE):
    connection = socket.create_connection((host, port), timeout=30)
    if tls:
        context = ssl.create_default_context(cafile="valid")
        context.set_alpn_protocols(["http/1.1"])
        connection = context.wrap_socket(connection, server_hostname=host)
    kept.append(connection)
    return connection


def exchange(connection, *requests):
    for request in requests:
        connection.sendall(request)
        assert connection.recv(65536)
    return connection


def half_close():
    connection = connect(7001)
    connection.send(GET, socket.MSG_MORE)
    connection.shutdown(socket.SHUT_WR)
    assert connection.recv(100)


def idle_pool():
    connection = exchange(connect(80), GET)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
    exchange(connect(443, tls=True), GET)
    connect(443, tls=True)


def idle_mysql_statement():
    """Logs in, and sends COM_STMT_PREPARE and COM_STMT_CLOSE."""
    def packet(number, body):
        return bytes([len(body), 0, 0, number]) + body

    connection = connect(3306)
    connection.recv(200)
    exchange(connection, packet(1, b"\1\x82".ljust(32, b"\0") + b"root\0\0"), packet(0, b"\x16select 1"))
    connection.send(packet(0, b"\x19\1\0\0\0"))


def redis_commands(*lines):
    return "".join(f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words) for words in map(str.split, lines)).encode()


def redis_transactions():
    exchange(connect(6379), redis_commands("AUTH secret"), *(redis_commands("MULTI", "INCR n", last, "EXEC") for last in ("INCR n", "WRONG")))


def resolving(command, server=NODE):
    settings = f"nameserver {server}\\nsearch a.example b.example c.example d.example\\noptions ndots:5 timeout:1 attempts:1\\n"
    return f"printf '{settings}' >resolv.$$; unshare --mount sh -c \"mount --bind resolv.$$ /etc/resolv.conf && {{ {command}; }}\""


CURL = "curl -sS --cacert valid"
PSQL = f"PGPASSWORD=secret PGSSLMODE=disable PGHOST={NODE} PGUSER=app PGDATABASE=postgres"
MYSQL = f"mariadb --no-defaults --skip-ssl -h {NODE} --force"
REDIS = f"redis-cli -h {NODE}"
GRPC = f"{sys.executable} -B {__file__}"
DOCKER = ("ip route add local 127.0.0.11 dev lo src $(hostname -I | cut -d ' ' -f 1);"
          f"iptables -t nat -A OUTPUT -d 127.0.0.11 -j DNAT --to-destination {NODE}")
DUPLICATE = "create temporary table t (a int primary key);\ninsert into t values (1), (1);"

CASES = {
    "hang": (lambda: connect(7000).send(GET), dict(overdue=1)),
    "hang under TLS": (lambda: connect(443, tls=True).send(GET.replace(b"/", b"/hang?" + b"x" * 40, 1)), dict(overdue=1, answers=0)),
    "idle pool": (idle_pool, dict(accepted=3, answers=2, retransmissions=range(3))),
    "one-way stream": (lambda: connect(7000).sendall(b"a line\n" * 99999), dict(answers=0)),
    "half-closed request": (half_close, dict(answers=1, slow=1)),
    "unknown bytes": (lambda: exchange(connect(7002), b"?-ERR no\r\n", b"?HTTP/1.1 500 ", *(b"?" + os.urandom(50) for _ in range(998))), dict(answers=1000)),
    "statuses": (f"{CURL} {NODE}/{{,403,404,503,large}}", dict(accepted=1, answers=5, denied=1, rejected=1, errors=1)),
    "IPv6": (f"{CURL} [{NODE6}]/{{,503}}", dict(accepted=1, answers=2, errors=1)),
    "low port": (f"{CURL} --local-port 2000 {NODE}", dict(accepted=1, answers=1)),
    "upload": (f"{CURL} -T large {NODE}/503", dict(answers=1, errors=1)),
    "refused": (f"{CURL} {{{NODE},[{NODE6}]}}:{{1,2}}", dict(refused=4, accepted=0)),
    "dropped SYN": (f"{CURL} --connect-timeout 0.3 {NODE}:3", dict(unanswered=1)),
    "lost SYN": (f"{CURL} {NODE}:81", dict(accepted=1, answers=1, retransmissions=SOME)),
    "lost request": (f"{CURL} {NODE}:82", dict(answers=1, retransmissions=SOME)),
    "timeout": (f"{CURL} -m 1 {NODE}/hang", dict(abandoned=1)),
    "timeout under TLS": (f"{CURL} -m 2 --http1.1 https://{NODE}/hang", dict(abandoned=1)),
    "dropped": (f"{CURL} --http1.1 http{{,s}}://{NODE}/drop", dict(dropped=2)),
    "dropped, client closes first": (f"{CURL} --http1.1 https://{NODE}:7443", dict(dropped=1)),
    "HTTP/2": (f"{CURL} --http2-prior-knowledge {NODE}:83/large", dict(answers=1)),
    "PostgreSQL": (f"{PSQL} psql <<<'{DUPLICATE} select 1/(random()*0); set role pg_monitor; table pg_authid;'", dict(answers=4, rejected=1, errors=1, denied=1)),
    "PostgreSQL, transaction": (f"{PSQL} psql <<<'begin; select 1/(random()*0); rollback; begin; select 1; commit;'", dict(answers=3, errors=1)),
    "PostgreSQL, extended": (f"{PSQL} pgbench -n -M extended -f - <<<'select 1;\nselect 1/(random()*0);'", dict(errors=1)),
    "PostgreSQL, password": (f"{PSQL} PGPASSWORD=wrong psql", dict(answers=1, denied=1)),
    "PostgreSQL, TLS": (f"{PSQL} PGSSLMODE=require psql -c 'select 1/0' -c 'select pg_sleep(0.4)'", dict(slow=SOME)),
    "MySQL": (f"{MYSQL} <<<\"create database d; use d;\n{DUPLICATE}\nselect * from missing;\nsignal sqlstate '28000';\"", dict(rejected=1, errors=1, denied=1)),
    "MySQL, statement": (idle_mysql_statement, dict(answers=0)),
    "MySQL, transaction": (f"{MYSQL} <<<'set names utf8; BEGIN; select exp(9999); ROLLBACK;'", dict(answers=1, errors=1)),
    "Redis": (f"for c in ping 'evalsha 0 0' 'hello 9' 'client setinfo a b' wrong; do {REDIS} -a secret $c; done; {REDIS} ping", dict(answers=4, rejected=1, errors=1, denied=1)),
    "Redis, no login": (f"{REDIS} hello 3", dict(answers=1, denied=1)),
    "Redis, late login": (lambda: exchange(connect(6379), *map(redis_commands, ("HELLO 3", "AUTH secret", "PING"))).close(), dict(answers=1)),
    "Redis, transactions": (redis_transactions, dict(answers=2, errors=1)),
    "Redis, inline": (f"bash -c 'exec 3<>/dev/tcp/{NODE}/6379; echo PING >&3; head -n 1 <&3'", dict(answers=1, denied=1)),
    "Redis, TLS": (f"{REDIS} -p 6380 --tls --cacert valid --cert valid --key key -r 20 ping", dict(answers=20)),
    "expired client": (f"openssl s_client -quiet -connect {NODE}:6380 -cert expired -key key", dict(failed_handshakes=1)),
    "search domains": (resolving("getent ahosts db db db"), dict(answers=3)),
    "AAAA first": (resolving("getent hosts db"), dict(answers=1)),
    "busybox": (resolving("busybox nslookup db"), dict(answers=1)),
    "Docker's resolver": (f"{DOCKER}; " + resolving("getent ahosts db missing", "127.0.0.11"), dict(answers=2, errors=1)),
    "missing name": (resolving("getent ahosts missing db missing"), dict(answers=3, errors=2)),
    "silent DNS": (resolving("getent ahosts db", "10.9.0.253"), dict(unanswered=1)),
    "no DNS": (resolving("getent ahosts db", "10.9.0.254"), dict(refused=1)),
}
for version in ("1.2", "1.3"):
    curl = f"{CURL} --tls-max {version}"
    CASES[f"TLS {version}"] = (f"{curl} --http1.1 https://{NODE}/{{slow,503,large}}", dict(answers=3, slow=SOME))
    CASES[f"TLS {version}, HTTP/2"] = (f"{curl} https://{NODE}/{{large,503,slow}}", dict(slow=SOME))
    CASES[f"TLS {version}, empty answers"] = (f"{curl} --rate 5/s https://{NODE}/empty?[1-4]{'x' * 60}", {})
    CASES[f"TLS {version}, expired"] = (f"{curl} --cacert expired https://{NODE}:444", dict(failed_handshakes=1, answers=0))
for kind, number in (("plain", 9000), ("TLS", 9001)):
    CASES[f"gRPC, {kind}"] = (f"{GRPC} {number} 9 {'0 ' * 50} 0.4 0.4 0.4", dict(answers=range(53, 56), slow=range(3, 9)))
    # Both ends have the deadline, and either can be the first to end the call. TLS hides a reset in the record of the next request.
    CASES[f"gRPC, {kind}, hang"] = (f"{GRPC} {number} 0.4 0 0 2 2 2", dict(abandoned=ANY, dropped=ANY, late=SOME))

if __name__ == "__main__":
    call_grpc(*sys.argv[1:])
