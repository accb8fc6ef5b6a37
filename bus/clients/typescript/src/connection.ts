// The connection to the bus, and requests that survive its faults.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import * as nats from '@nats-io/transport-node';
import { decodeMessage, encodeMessage, type Input } from './codec.js';
import { actorToken, type Credentials, connectionOptions, prefixOf, serversOf, token } from './credentials.js';
import { KubusError, messageOf, reasonOf } from './errors.js';
import type { Cause, Operation, Outcome, Reply } from './generated/wire.js';

const CONNECT_TIMEOUT_MS = 10_000;
const RECONNECT_WAIT_MS = 250;
/** A bus server that has just started may lack the users for a moment. */
const REFUSAL_GRACE_MS = 5000;
const REPEAT_AFTER_MS = 2000;
const WRITE_DEADLINE_MS = 5000;
const WRITES = ['Create', 'Patch', 'Apply', 'Delete'];
const TEMPORARY = ['ServiceUnavailable', 'TooManyRequests', 'Timeout'];

export interface RequestOptions {
  cause?: Cause;
  /** Default: no limit. */
  timeoutMs?: number;
  signal?: AbortSignal;
}

/** Tries all servers at once, so that a dead machine delays nothing. */
async function firstToAccept(servers: string[], options: nats.NodeConnectionOptions): Promise<string> {
  const attempts = servers.map(async (server) => {
    await (await nats.connect({ ...options, servers: server, reconnect: false })).close();
    return server;
  });
  return Promise.any(attempts).catch(({ errors }: AggregateError) => {
    throw errors.find((error) => error instanceof nats.AuthorizationError) ?? errors[0];
  });
}

async function dial(credentials: Credentials): Promise<nats.NatsConnection> {
  const servers = serversOf(credentials).join(', ');
  const options = {
    ...connectionOptions(credentials),
    timeout: 4000,
    maxReconnectAttempts: -1,
    reconnectTimeWait: RECONNECT_WAIT_MS,
    reconnectJitterTLS: RECONNECT_WAIT_MS,
    pingInterval: 2000,
    maxPingOut: 2,
    ignoreAuthErrorAbort: true,
    ignoreClusterUpdates: true,
  };
  const end = performance.now() + CONNECT_TIMEOUT_MS;
  for (;;) {
    try {
      const all = serversOf(credentials);
      if (all.length === 1) return await nats.connect(options);
      // A connection drops the servers that it can't reach. One that waits keeps them, but would report no error.
      const first = await firstToAccept(all, options);
      const ordered = [first, ...all.filter((server) => server !== first)];
      return await nats.connect({ ...options, servers: ordered, noRandomize: true, waitOnFirstConnect: true });
    } catch (error) {
      if (error instanceof nats.AuthorizationError) {
        throw new KubusError(
          'Unauthorized',
          `${servers} refuses the credentials of ${credentials.actor}: was the user deleted?`,
        );
      }
      if (/certificate/i.test(messageOf(error)) || performance.now() > end) {
        throw new Error(`can't connect to ${servers}: ${messageOf(error)}`, { cause: error });
      }
      await sleep(RECONNECT_WAIT_MS);
    }
  }
}

export class Connection {
  /** Called when messages may have been lost, and when the connection has ended. */
  readonly listeners = new Set<() => void>();
  /** Why the connection is unusable. */
  ended?: KubusError;
  /** Whether feeds end with a replay, and keep no position. */
  replay?: boolean;
  private readonly calls = new Map<string, { subject: string; wake: (reply?: Input<Reply>) => void }>();
  private readonly replyTo: string;
  private connected = true;
  private refusedSince?: number;
  /** The store's clock minus this machine's. */
  private clockOffsetMs = 0;

  static async open(credentials: Credentials): Promise<Connection> {
    return new Connection(await dial(credentials), prefixOf(credentials.cluster), actorToken(credentials.actor));
  }

  /** Checks that the replay answers, because feeds would wait for ever. Every user may list the custom kinds. */
  static async openReplay(credentials: Credentials): Promise<Connection> {
    const connection = await Connection.open(credentials);
    connection.replay = true;
    try {
      const operation = { verb: 'List', group: 'kubus.io', resource: 'customkinds', limit: 1 } as const;
      await connection.request(operation, { timeoutMs: CONNECT_TIMEOUT_MS });
      return connection;
    } catch (error) {
      await connection.close();
      if (reasonOf(error) !== 'Timeout') throw error;
      const name = credentials.cluster.slice('replay.'.length);
      throw new KubusError('NotFound', `no replay called ${name} answers; start it with \`kubus replay --republish\``);
    }
  }

  private constructor(
    private readonly bus: nats.NatsConnection,
    private readonly prefix: string,
    private readonly actor: string,
  ) {
    const replies = `reply.${actor}.${randomUUID()}`;
    this.replyTo = `${prefix}.${replies}`;
    this.subscribe(replies, (data) => {
      for (const reply of decodeMessage('Replies', data)?.replies ?? []) this.calls.get(reply.id ?? '')?.wake(reply);
    });
    this.subscribe('leader', () => this.interrupt());
    void this.watch();
    void bus
      .closed()
      .then((error) => this.close(new KubusError('ServiceUnavailable', `the connection has ended: ${error?.message}`)));
  }

  async close(why = new KubusError('Closed', 'the connection to the cluster is closed')): Promise<void> {
    this.ended ??= why;
    this.interrupt();
    await this.bus.close();
  }

  /** Returns a function that unsubscribes. Subjects lack the cluster's prefix. */
  subscribe(subject: string, take: (data: Uint8Array) => void, onDenied?: () => void): () => void {
    if (this.ended) throw this.ended;
    const subscription = this.bus.subscribe(`${this.prefix}.${subject}`, {
      callback: (error, message) => void (error ? onDenied?.() : take(message.data)),
    });
    return () => subscription.unsubscribe();
  }

  /** Answers requests. Returns a function that stops, or undefined if the subject is forbidden. */
  async serve(
    subject: string,
    answer: (data: Uint8Array) => Promise<Uint8Array | undefined>,
  ): Promise<(() => void) | undefined> {
    if (this.ended) throw this.ended;
    let denied = false;
    // No queue group: after a machine's failure, its members would get their share of the requests for seconds.
    const subscription = this.bus.subscribe(`${this.prefix}.${subject}`, {
      callback: (error, message) => {
        if (error) denied = true;
        // An answer that can't be sent counts as lost.
        else
          answer(message.data)
            .then((data) => data && message.respond(data))
            .catch(() => {});
      },
    });
    await this.bus.flush();
    return denied ? undefined : () => subscription.unsubscribe();
  }

  /** Repeats an operation with one id until it has a final answer, so a write runs once. */
  async request(
    operation: Input<Operation>,
    { cause, timeoutMs = Infinity, signal }: RequestOptions,
  ): Promise<Outcome> {
    const id = randomUUID();
    const verb = operation.verb === 'EventsAfter' ? 'events-after' : operation.verb?.toLowerCase();
    const subject = `${this.prefix}.api.${this.actor}.${verb}.${token(operation.group)}.${token(operation.resource)}`;
    const end = performance.now() + timeoutMs;
    const wait = (ms: number) => this.nextReply(id, subject, Math.min(ms, end - performance.now()), signal);
    for (let backoff = 50, repeat = true; ;) {
      if (this.ended) throw this.ended;
      signal?.throwIfAborted();
      if (performance.now() >= end)
        throw new KubusError('Timeout', `no answer from the cluster in ${timeoutMs} ms; the outcome is unknown`);
      if (repeat) {
        const deadlineMs = WRITES.includes(operation.verb ?? '')
          ? Date.now() + WRITE_DEADLINE_MS + this.clockOffsetMs
          : 0;
        this.publish(subject, encodeMessage('Request', { id, deadlineMs, cause, operations: [operation] }));
      }
      const reply = await wait(repeat ? REPEAT_AFTER_MS : backoff * (1 + Math.random()));
      repeat = !reply;
      if (!reply) continue;
      const outcome = reply.outcomes?.[0];
      const failure = reply.failure ?? outcome?.failure;
      if (outcome && !failure) return outcome as Outcome;
      const reason = failure?.reason ?? 'InternalError';
      if (reply.timeMs) this.clockOffsetMs = reply.timeMs - Date.now();
      else if (!TEMPORARY.includes(reason)) throw new KubusError(reason, failure?.message ?? reason);
      backoff = Math.min(2 * backoff, REPEAT_AFTER_MS);
    }
  }

  /** Sends a question to the gateways once. Resolves to the first answer, or to undefined after `ms`. */
  async question(subject: string, body: string, ms: number): Promise<string | undefined> {
    const { promise: answer, resolve: wake } = Promise.withResolvers<string | undefined>();
    const replies = `reply.${this.actor}.${randomUUID()}`;
    // The server itself answers with an empty message if no gateway listens.
    const unsubscribe = this.subscribe(replies, (data) => data.length > 0 && wake(new TextDecoder().decode(data)));
    const timer = setTimeout(() => wake(undefined), Math.max(ms, 0));
    const onEnd = () => this.ended && wake(undefined);
    this.listeners.add(onEnd);
    try {
      this.publish(`${this.prefix}.question.${this.actor}.${subject}`, Buffer.from(body), `${this.prefix}.${replies}`);
      const text = await answer;
      if (!text && this.ended) throw this.ended;
      return text;
    } finally {
      clearTimeout(timer);
      this.listeners.delete(onEnd);
      unsubscribe();
    }
  }

  private publish(subject: string, data: Uint8Array, reply = this.replyTo): void {
    const limit = this.bus.info?.max_payload ?? Infinity;
    if (data.length > limit)
      throw new KubusError('RequestEntityTooLarge', `the request exceeds the ${limit} bytes of a message`);
    if (this.connected) this.bus.publish(subject, data, { reply });
  }

  /** Resolves to undefined after `ms`, or at an interruption. */
  private nextReply(id: string, subject: string, ms: number, signal?: AbortSignal): Promise<Input<Reply> | undefined> {
    return new Promise((resolve) => {
      const wake = (reply?: Input<Reply>) => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', giveUp);
        this.calls.delete(id);
        resolve(reply);
      };
      const giveUp = () => wake();
      const timer = setTimeout(giveUp, Math.max(ms, 0));
      signal?.addEventListener('abort', giveUp);
      this.calls.set(id, { subject, wake });
    });
  }

  private interrupt(): void {
    for (const call of this.calls.values()) call.wake();
    for (const listener of this.listeners) listener();
  }

  private async watch(): Promise<void> {
    for await (const status of this.bus.status()) {
      if (status.type === 'disconnect') this.connected = false;
      if (status.type === 'error') this.onError(status.error);
      if (status.type === 'reconnect') {
        this.connected = true;
        this.refusedSince = undefined;
        this.interrupt();
      }
    }
  }

  private onError(error: Error): void {
    if (error instanceof nats.PermissionViolationError) {
      const message = `the user's rights don't allow requests to ${error.subject}; see \`kubus user create --may\``;
      for (const call of this.calls.values()) {
        if (call.subject === error.subject) call.wake({ failure: { reason: 'Forbidden', message } });
      }
    } else if (error instanceof nats.AuthorizationError) {
      this.refusedSince ??= performance.now();
      if (performance.now() - this.refusedSince > REFUSAL_GRACE_MS) {
        void this.close(
          new KubusError('Unauthorized', 'the cluster no longer accepts the credentials: was the user deleted?'),
        );
      }
    }
  }
}
