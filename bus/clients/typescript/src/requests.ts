// The figures of the requests that pass an Ingress or a Gateway, and of the calls that Pods make.
import { decodeMessage, type Messages } from './codec.js';
import type { Connection } from './connection.js';
import { token } from './credentials.js';
import { KubusError } from './errors.js';
import type * as wire from './generated/wire.js';

const MAX_QUEUED = 1000;

/** The upper bounds of a row's `latencies`. One more count follows, for slower requests. */
export const LATENCY_BOUNDS_MS = [1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000, 30000, 60000] as const;

/**
 * The requests of one rule that one Pod has answered, or that reached no Pod. `statuses` has five counts, for 1xx to 5xx.
 * `latencies` has counts by LATENCY_BOUNDS_MS, without the zeros at the end.
 */
export type RequestRow = Required<wire.RequestRow>;

/** The requests for one route that ended on one node, in the `seconds` after the Unix time `start`. */
export interface RequestFigures extends Required<wire.RequestFigures> {
  rows: RequestRow[];
}

/** The calls of one Pod to one destination. schemas/bus/calls.fbs describes the fields. */
export type CallRow = Required<wire.CallRow>;

/** The calls that the Pods of one namespace have made on one node, in the `seconds` after the Unix time `start`. */
export interface CallFigures extends Required<wire.CallFigures> {
  rows: CallRow[];
}

export async function* requestsOf(connection: Connection, namespace?: string): AsyncGenerator<RequestFigures, void> {
  for await (const { rows = [], ...figures } of figuresOf(connection, 'RequestFigures', 'requests', namespace)) {
    const complete = rows.map((row) => ({ rule: '', service: '', pod: '', statuses: [], latencies: [], ...row }));
    yield { namespace: '', resource: '', name: '', node: '', ...figures, rows: complete };
  }
}

export async function* callsOf(connection: Connection, namespace?: string): AsyncGenerator<CallFigures, void> {
  for await (const { rows = [], ...figures } of figuresOf(connection, 'CallFigures', 'calls', namespace)) {
    const complete = rows.map((row) => ({ pod: '', workload: '', peer: '', latencies: [], ...row }));
    yield { namespace: '', node: '', ...figures, rows: complete };
  }
}

/** Follows a topic, which is the name of both the subject and the right. */
async function* figuresOf<K extends keyof Messages>(
  connection: Connection,
  type: K,
  topic: string,
  namespace?: string,
) {
  const queue: Messages[K][] = [];
  let denied = false;
  let resume = () => {};
  const wake = () => resume();
  const take = (data: Uint8Array) => {
    const figures = queue.length < MAX_QUEUED && decodeMessage(type, data);
    if (figures) queue.push(figures);
    wake();
  };
  const unsubscribe = connection.subscribe(namespace ? `${topic}.${token(namespace)}.>` : `${topic}.>`, take, () => {
    denied = true;
    wake();
  });
  connection.listeners.add(wake);
  try {
    while (!connection.ended) {
      if (denied) throw new KubusError('Forbidden', `the user lacks the right ${topic}:${namespace || '*'}`);
      const next = queue.shift();
      if (next) yield next;
      else
        await new Promise<void>((resolve) => {
          resume = resolve;
        });
    }
    if (connection.ended.reason !== 'Closed') throw connection.ended;
  } finally {
    connection.listeners.delete(wake);
    unsubscribe();
  }
}
