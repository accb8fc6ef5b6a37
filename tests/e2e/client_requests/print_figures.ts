// The TypeScript library's part in client_requests.sh, which describes it.
import { connect, KubusError } from 'kubus';

const cluster = await connect(process.argv[2]);
try {
  for await (const { namespace, resource, name, node, rows } of cluster.requests({ namespace: process.argv[3] })) {
    for (const { pod, lastError, statuses, latencies } of rows) {
      const counts = [statuses[1], statuses[3], statuses[4], latencies.reduce((sum, count) => sum + count, 0)];
      console.log([`${namespace}/${resource}/${name}`, node, pod || '-', lastError, ...counts].join(' '));
    }
  }
} catch (error) {
  console.error(error instanceof KubusError ? `${error.reason}: ${error.message}` : error);
  process.exit(1);
}
