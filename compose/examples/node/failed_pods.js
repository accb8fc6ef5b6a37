// Reports each failed Pod to a webhook: one POST with JSON per Pod, in order, at least once. A state
// file stores the position, which advances when the webhook answers 2xx. Changes that happen while it
// doesn't are read from the cluster's history later.
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect } from 'kubus';

const usage = 'node failed_pods.js --credentials FILE --url URL [--state FILE] [--after REVISION]';

// A Pod has failed with the event that changed its phase, not with later ones.
function hasFailed({ type, changed, object }) {
  return object?.status.phase === 'Failed' && (type === 'Added' || (type === 'Modified' && changed.includes('status.phase')));
}

function report({ namespace, name, revision, time, object: { status } }) {
  const exits = (status.containerStatuses ?? []).flatMap(({ name, state }) => {
    const end = state?.terminated;
    return end ? [{ container: name, exitCode: end.exitCode, reason: end.reason ?? null }] : [];
  });
  return { pod: `${namespace}/${name}`, revision: String(revision), time, reason: status.reason, message: status.message, exits };
}

// Retries until the webhook accepts it.
async function post(url, body) {
  for (let wait = 200; ; wait = Math.min(2 * wait, 30000)) {
    try {
      const answer = await fetch(url, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(body),
        signal: AbortSignal.timeout(10000),
      });
      if (answer.ok) return;
      console.error(`${url} answers ${answer.status}; again in ${wait} ms`);
    } catch (error) {
      console.error(`${url}: ${error.cause?.message ?? error.message}; again in ${wait} ms`);
    }
    await sleep(wait * (0.75 + Math.random() / 2));
  }
}

async function main() {
  const text = { type: 'string' };
  const { values } = parseArgs({ options: { credentials: text, url: text, state: text, after: text } });
  const { credentials, url, state = 'failed_pods.json', after } = values;
  if (!credentials || !url) throw new Error(usage);

  const cluster = await connect(credentials);
  for await (const event of cluster.follow('pods', { position: state, after: after ? Number(after) : undefined, existing: false })) {
    if (event.type === 'Reset') console.error(`failures after revision ${event.revision} may be missing: the history was compacted`);
    if (hasFailed(event)) await post(url, report(event));
  }
}

main().catch((error) => {
  console.error(error.message);
  process.exit(1);
});
