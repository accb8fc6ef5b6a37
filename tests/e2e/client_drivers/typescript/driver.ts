// The TypeScript library's driver for tests/e2e/client_faults.sh. usage: driver CREDENTIALS POSITION_FILE NAME
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type api, connect, KubusError } from 'kubus';

const [credentials = '', position = '', me = ''] = process.argv.slice(2);
const cluster = await connect(credentials);
await cluster.admit<api.ConfigMap>(me, ({ object }) =>
  object?.data?.refuse === me
    ? { allowed: false, message: `refused by ${me}` }
    : { allowed: true, patch: [{ op: 'add', path: `/data/${me}`, value: 'seen' }] },
);
for await (const event of cluster.follow('configmaps', { namespace: 'faults', position, synced: true })) {
  const { type, revision, name, actor, changed } = event;
  const object = name.startsWith('big-') ? null : (event.object ?? null);
  const line = `${JSON.stringify({ type, revision, name, actor, changed, object })}\n`;
  await new Promise((written) => process.stdout.write(line, written));
  if (type === 'Added' && name.startsWith('ask-')) {
    const answer = { metadata: { name: `${me}-${name}`, namespace: 'answers' }, data: object?.data };
    await cluster.create('configmaps', answer, { cause: event }).catch((error) => {
      if (!(error instanceof KubusError && error.reason === 'AlreadyExists')) throw error;
    });
  }
  while (type === 'Added' && name === 'pause' && !existsSync(`${position}.go`)) await sleep(50);
}
