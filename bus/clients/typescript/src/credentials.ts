// The file that `kubus user create` writes, and the subjects that follow from it.
import { readFile } from 'node:fs/promises';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import type { NodeConnectionOptions } from '@nats-io/transport-node';
import { messageOf } from './errors.js';

export interface Credentials {
  cluster: string;
  actor: string;
  user?: string;
  password?: string;
  servers?: string[];
  /** Paths, for `servers`. */
  ca?: string;
  cert?: string;
  key?: string;
  tlsServers?: string[];
  /** PEM, for `tlsServers`. */
  caCertificate?: string;
}

export const serversOf = (c: Credentials): string[] => (c.tlsServers?.length ? c.tlsServers : (c.servers ?? []));

export async function readCredentials(path: string): Promise<Credentials> {
  const text = await readFile(path, 'utf8');
  try {
    const c: Credentials = JSON.parse(text);
    if (!c.cluster || !c.actor || serversOf(c).length === 0) throw new Error('it needs cluster, actor and servers');
    if (c.tlsServers?.length && !c.caCertificate) throw new Error('it has tlsServers, but no caCertificate');
    return c;
  } catch (error) {
    // The message of a SyntaxError quotes the text, which may be the password.
    const why = error instanceof SyntaxError ? 'it is not JSON' : messageOf(error);
    throw new Error(`${path} isn't a credentials file of \`kubus user create\`: ${why}`);
  }
}

export function connectionOptions(c: Credentials): NodeConnectionOptions {
  const servers = serversOf(c);
  const files = c.ca ? { caFile: c.ca, certFile: c.cert || undefined, keyFile: c.key || undefined } : undefined;
  const trust = c.tlsServers?.length ? { ca: c.caCertificate } : files;
  // For a server given by its address, the NATS client would expect a certificate for "localhost".
  const hosts = servers.map((server) => server.replace(/^\w+:\/\/|:\d+$|[[\]]/g, ''));
  const identify = (_: string, certificate: PeerCertificate) => {
    const errors = hosts.map((host) => checkServerIdentity(host, certificate));
    return errors.includes(undefined) ? undefined : errors[0];
  };
  const tls = trust && { ...trust, checkServerIdentity: identify };
  return { servers, name: c.actor, user: c.user || undefined, pass: c.password || undefined, tls };
}

/** Returns the beginning of all subjects of a cluster. */
export function prefixOf(cluster: string): string {
  return cluster.startsWith('replay.')
    ? `kubus.replay.${token(cluster.slice('replay.'.length))}`
    : `kubus.${token(cluster)}`;
}

const percent = (text: string) => Buffer.from(text).toString('hex').toUpperCase().replace(/../g, '%$&');

/** Encodes a token of a subject: "" is `_`, `.` is `/`, and characters that NATS forbids are %XX. */
export function token(text = ''): string {
  if (text === '') return '_';
  return text === '_' ? '%5F' : text.replace(/[^!-~]|[*>%/]/gu, percent).replaceAll('.', '/');
}

export const actorToken = (text: string): string => text.replace(/[^A-Za-z0-9:@-]/gu, percent);
