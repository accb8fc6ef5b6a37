// The cluster under test, through its CLI. The tests compare the page with these answers.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';

/** The time limit of every wait. It is long because CI compiles beside the tests. */
export const patience = Number(process.env.KUBUS_UI_PATIENCE_MS ?? 60_000);

export const scratch = (name) => join(process.env.KUBUS_WORK, name);
export const kubeconfig = (user) => scratch(`${user}.yaml`);

/** Runs a program and returns its output. Rejects if it fails. */
export async function run(program, args, input = '') {
  const running = promisify(execFile)(program, args, { maxBuffer: 64 << 20 });
  running.child.stdin.on('error', () => {}); // the exit code reports a program that ended early
  running.child.stdin.end(input);
  return (await running).stdout;
}

/** Runs `kubus` as the administrator. */
export const kubus = (...args) => run('kubus', args);
export const kubusAs = (user, ...args) => kubus('--kubeconfig', kubeconfig(user), ...args);
export const get = async (...args) => JSON.parse(await kubus('get', ...args, '-o', 'json'));
export const createUser = (name, ...args) => kubus('user', 'create', name, ...args, '--kubeconfig', kubeconfig(name));

/** Applies objects as a user, or as the administrator. */
export function apply(namespace, objects, user) {
  const identity = user ? ['--kubeconfig', kubeconfig(user)] : [];
  const manifest = objects.map((object) => JSON.stringify(object)).join('\n---\n');
  return run('kubus', [...identity, 'apply', '-n', namespace, '-f', '-'], manifest);
}

export const object = (kind, name, fields = {}) => ({ apiVersion: 'v1', kind, metadata: { name }, ...fields });

/** Returns a Deployment with one Pod on a simulated node, unless `pod` selects another. */
export function deployment(name, container = {}, pod = {}) {
  const labels = { app: name };
  const spec = {
    terminationGracePeriodSeconds: 1,
    nodeSelector: { 'kubernetes.io/hostname': 'hollow-0' },
    containers: [{ name: 'app', image: 'app:1', ...container }],
    ...pod,
  };
  const template = { metadata: { labels }, spec };
  return object('Deployment', name, { apiVersion: 'apps/v1', spec: { selector: { matchLabels: labels }, template } });
}

/** Returns the events that these arguments of `kubus events` select, oldest first. */
export async function events(...filters) {
  const lines = await kubus('events', ...filters, '-o', 'json');
  return lines
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));
}

/** Returns the newest revision. */
export async function newest() {
  return Number((await kubus('status')).match(/revisions \d+ to (\d+)/)[1]);
}

/** Repeats a check until it doesn't throw, and returns its result. Throws its last error after the time limit. */
export async function eventually(check) {
  const deadline = Date.now() + patience;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
    await pause(100);
  }
}
