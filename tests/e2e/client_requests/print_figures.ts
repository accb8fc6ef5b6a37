// The TypeScript library's part in client_requests.sh, which describes it.
import { connect, KubusError } from 'kubus';

const cluster = await connect(process.argv[2]);

async function printRequests() {
  for await (const { namespace, resource, name, node, rows } of cluster.requests({ namespace: process.argv[3] })) {
    for (const { pod, lastError, statuses, latencies } of rows) {
      const counts = [statuses[1], statuses[3], statuses[4], latencies.reduce((sum, count) => sum + count, 0)];
      console.log([`${namespace}/${resource}/${name}`, node, pod || '-', lastError, ...counts].join(' '));
    }
  }
}

async function printCalls() {
  for await (const { namespace, node, rows } of cluster.calls({ namespace: process.argv[3] })) {
    for (const row of rows.filter(({ peerType }) => peerType === 'Service')) {
      const counts = [row.accepted, row.rejected, row.errors, row.answers];
      console.log([`${namespace}/${row.workload}`, node, row.peer, row.port, ...counts].join(' '));
    }
  }
}

try {
  await (process.argv[4] ? printCalls() : printRequests());
} catch (error) {
  console.error(error instanceof KubusError ? `${error.reason}: ${error.message}` : error);
  process.exit(1);
}
