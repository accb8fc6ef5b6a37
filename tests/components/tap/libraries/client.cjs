// Makes five calls with one library, each on a new connection. The arguments are in libraries.py.
const [library, host, port, password, text] = process.argv.slice(2);

async function callSql(client, run) {
  try {
    await client.query("BEGIN");
    await run();
    await client.query("COMMIT");
  } catch (error) {
    await client.query("ROLLBACK");
    throw error;
  } finally {
    await client.end();
  }
}

const calls = {
  async ioredis() {
    const client = new (require("ioredis"))({ host, port, password, retryStrategy: null }).on("error", () => {});
    await client.multi().lpush(text, 1).exec().finally(() => client.disconnect());
  },
  async "node-redis"() {
    const client = require("redis").createClient({ socket: { host, port, reconnectStrategy: false }, password: password || undefined });
    await client.on("error", () => {}).connect();
    await client.multi().lPush(text, "1").exec().finally(() => client.destroy());
  },
  async "node-postgres"() {
    const client = new (require("pg").Client)({ host, port, password, user: "app", database: "postgres" });
    await client.connect();
    await callSql(client, () => client.query(text.replace("?", "$1"), [1]));
  },
  async mysql2() {
    const client = await require("mysql2/promise").createConnection({ host, port, password, user: "app", database: "app" });
    await callSql(client, () => client.execute(text, [1]));
  },
  async fetch() {
    const answer = await fetch(`http://${host}:${port}${text}`);
    await answer.text();
    if (!answer.ok) throw new Error(answer.statusText);
  },
  async "grpc-js"() {
    const grpc = require("@grpc/grpc-js");
    const client = new grpc.Client(`${host}:${port}`, grpc.credentials.createInsecure());
    const call = require("node:util").promisify(client.makeUnaryRequest).bind(client);
    await call("/s/m", Buffer.from, String, text).finally(() => client.close());
  },
  async "c-ares"() {
    const resolver = new (require("node:dns/promises").Resolver)();
    resolver.setServers([host]);
    await resolver.resolve4(text);
  },
};

(async () => {
  for (let i = 0; i < 5; ++i) console.log(await calls[library]().then(() => "succeeded", (error) => `failed: ${error}`));
})();
