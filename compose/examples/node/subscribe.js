// Follows a lane of a Kubus cluster and prints each change, once and in order. A state file stores
// the position, where the program continues after a restart.
import { parseArgs } from 'node:util';
import { connect } from 'kubus';

const usage = `node subscribe.js --credentials FILE --lane RESOURCE[.GROUP] [options]
  --once N          stop after N transitions
  --state FILE      where to keep the last revision (default: subscribe-<lane>.json)
  --after REVISION  begin after this one, if there is no state yet (default: now)`;

// "42  Modified  default/web  Running on node-1  by kubelet:node-1"
function line({ revision, type, namespace, name, object, actor }) {
  const parts = [revision, type, namespace ? `${namespace}/${name}` : name];
  if (object?.kind === 'Pod') {
    parts.push((object.status.phase ?? 'Pending') + (object.spec.nodeName ? ` on ${object.spec.nodeName}` : ''));
  }
  return [...parts, `by ${actor}`].join('  ');
}

async function main() {
  const text = { type: 'string' };
  const { values } = parseArgs({ options: { credentials: text, lane: text, once: text, state: text, after: text } });
  const { credentials, lane = 'pods', once, state = `subscribe-${lane}.json`, after } = values;
  if (!credentials || !/^[0-9]*$/.test(`${once ?? ''}${after ?? ''}`)) throw new Error(usage);

  const cluster = await connect(credentials);
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => cluster.close());
  let left = Number(once ?? Infinity);
  const feed = cluster.follow(lane, {
    position: state,
    after: after ? Number(after) : undefined,
    existing: false,
    onStart: (revision) => console.error(`follows ${lane} after revision ${revision}`),
  });
  for await (const event of feed) {
    if (event.type === 'Reset') {
      console.error(`events after revision ${event.revision} were compacted; continuing with new ones`);
      continue;
    }
    console.log(line(event));
    if (--left <= 0) await cluster.close();
  }
}

main().catch((error) => {
  console.error(error.message);
  process.exit(1);
});
