// The TypeScript library's part in client_replays.sh, which describes it.
import { connect, KubusError } from 'kubus';

const [credentials, replay, kind, position] = process.argv.slice(2);
try {
  const cluster = await connect(credentials, { replay });
  for await (const event of cluster.follow(kind, { namespace: 'shop', position })) console.log(event.type, event.name);
  await cluster.close();
} catch (error) {
  console.error(error instanceof KubusError ? `${error.reason}: ${error.message}` : error);
  process.exit(1);
}
