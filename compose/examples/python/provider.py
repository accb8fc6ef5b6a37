"""A cloud provider: describes the machines of an inventory, balances TCP connections over the nodes, and creates volumes.

  python provider.py --credentials FILE --inventory machines.json --address 192.0.2.10 [--volumes DIR]

`kubus user create metal --may provider:metal --out FILE` creates the credentials, and `kubus up --cloud-provider metal`
makes the cluster ask. The inventory can change at any time; a machine that isn't in it has ceased to exist:

  {"node-a": {"region": "europe", "zone": "rack-1", "instanceType": "small", "externalIP": "198.51.100.7", "shutdown": false}}

Volumes of the provisioner kubus.io/metal are directories in DIR, a file system that all machines have mounted there.

Each request may arrive again, also after a restart of this program, and must then have no further effect.
"""
import argparse
import asyncio
import itertools
import json
import pathlib
import shutil
import sys

import kubus

CONNECT_WITHIN_S = 2


async def copy(reader, writer):
    try:
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()
    except OSError:
        pass
    finally:
        writer.close()


class Port:
    """Forwards connections to one port of a load balancer to the node port of one of the nodes."""

    def __init__(self):
        self.nodes, self.node_port, self.turn, self.server = [], 0, itertools.count(), None

    async def listen(self, address, port):
        self.server = await asyncio.start_server(self.on_connection, address, port)

    async def on_connection(self, reader, writer):
        nodes, first = self.nodes, next(self.turn)
        for i in range(len(nodes)):
            node = nodes[(first + i) % len(nodes)]
            try:
                to = asyncio.open_connection(node, self.node_port)
                node_reader, node_writer = await asyncio.wait_for(to, CONNECT_WITHIN_S)
            except (OSError, asyncio.TimeoutError):
                continue  # the next node
            await asyncio.gather(copy(reader, node_writer), copy(node_reader, writer))
            return
        writer.close()


class Provider:
    def __init__(self, inventory, address, volumes):
        self.inventory, self.address, self.volumes = inventory, address, volumes
        self.ports = {}  # (uid of the Service, port) → Port
        self.operations = {
            "instance": self.instance,
            "ensure-load-balancer": self.ensure_load_balancer,
            "delete-load-balancer": self.delete_load_balancer,
        }
        if volumes:
            self.operations |= {"create-volume": self.create_volume, "delete-volume": self.delete_volume}

    async def answer(self, operation, request):
        """The cluster reports an exception, and asks again."""
        answer = await self.operations[operation](request) if operation in self.operations else {"unsupported": True}
        print(f"{operation}: {answer}", flush=True)
        return answer

    async def instance(self, request):
        name = request["node"]["metadata"]["name"]
        with open(self.inventory, encoding="utf-8") as file:
            machine = json.load(file).get(name)
        if machine is None:
            return {"exists": False}
        out = {"exists": True, "shutdown": machine.get("shutdown", False), "providerID": f"metal://{name}"}
        out |= {key: machine[key] for key in ("region", "zone", "instanceType") if key in machine}
        if "externalIP" in machine:
            out["addresses"] = [{"type": "ExternalIP", "address": machine["externalIP"]}]
        return out

    async def ensure_load_balancer(self, request):
        service = request["service"]
        uid = service["metadata"]["uid"]
        nodes = [address["address"] for node in request["nodes"] for address in node["status"]["addresses"]
                 if address["type"] == "InternalIP"]
        wanted = {port["port"]: port["nodePort"] for port in service["spec"]["ports"]
                  if port.get("protocol", "TCP") == "TCP"}
        self.close(uid, keep=wanted)
        for number, node_port in wanted.items():
            port = self.ports.get((uid, number)) or Port()
            port.nodes, port.node_port = nodes, node_port
            if port.server is None:
                await port.listen(self.address, number)
                self.ports[uid, number] = port
        # With ipMode Proxy, connections from inside the cluster pass the load balancer, too.
        return {"ingress": [{"ip": self.address, "ipMode": "Proxy"}]}

    async def delete_load_balancer(self, request):
        self.close(request["service"]["metadata"]["uid"])
        return {}

    async def create_volume(self, request):
        directory = self.volumes / request["name"]
        if not directory.exists() and shutil.disk_usage(self.volumes).free < request["capacityBytes"]:
            return {"error": f"{self.volumes} has too little free space"}
        directory.mkdir(exist_ok=True)
        directory.chmod(0o777)
        return {"hostPath": {"path": str(directory.resolve()), "type": "Directory"}}

    async def delete_volume(self, request):
        directory = self.volumes / request["name"]
        if directory.exists():
            await asyncio.to_thread(shutil.rmtree, directory)
        return {}

    def close(self, uid, keep=()):
        for key in [key for key in self.ports if key[0] == uid and key[1] not in keep]:
            self.ports.pop(key).server.close()


async def main():
    parser = argparse.ArgumentParser(description="a cloud provider for machines in an inventory")
    parser.add_argument("--credentials", required=True)
    parser.add_argument("--inventory", required=True, help="JSON file that describes the machines")
    parser.add_argument("--address", required=True, help="address of this machine for load balancers")
    parser.add_argument("--volumes", type=pathlib.Path, help="directory for volumes that all machines share")
    options = parser.parse_args()
    with open(options.credentials, encoding="utf-8") as file:
        credentials = json.load(file)
    provider = Provider(options.inventory, options.address, options.volumes)
    async with kubus.connect(options.credentials) as cluster:
        for granted in credentials["providers"]:
            await cluster.provide(granted["name"], provider.answer)
        print("ready", file=sys.stderr, flush=True)
        await cluster.wait()


if __name__ == "__main__":
    asyncio.run(main())
