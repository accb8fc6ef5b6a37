// The URLs at which an Ingress or HTTPRoute serves its application. Users write every part of them.
import type { Ref } from '../../core/types';
import { listAt, memberAt, textAt } from '../../yaml/scalars';

/** Returns one http or https URL, or none unless `host` is a plain name or address. A pattern is cut to its literal start. */
function urlsOf(secure: boolean, host: string, path: string, port = 0): string[] {
  const ipv6 = /^[\da-f]*:[\da-f:]+$/i.test(host);
  if (!ipv6 && !/^[a-z\d][a-z\d.-]*$/i.test(host)) return [];
  try {
    const url = new URL(`${secure ? 'https' : 'http'}://${ipv6 ? `[${host}]` : host}`);
    if (port) url.port = String(port);
    url.pathname = path.match(/^\/([\w/~%@:=,-]|\.(?![*+]))*/)?.[0] ?? '/';
    return [url.href];
  } catch {
    return [];
  }
}

const covers = (pattern: string, host: string) =>
  pattern === host || (pattern.startsWith('*.') && host.endsWith(pattern.slice(1)));

/** With `services`, only the rules that lead to one of them count. */
export function ingressUrls(ingress: unknown, services?: string[]): string[] {
  const [balancer] = listAt(ingress, 'status', 'loadBalancer', 'ingress');
  const address = textAt(balancer, 'ip') || textAt(balancer, 'hostname');
  const certified = listAt(ingress, 'spec', 'tls').flatMap((entry) => listAt(entry, 'hosts'));
  const fallback = { backend: memberAt(ingress, 'spec', 'defaultBackend') };
  const rules = listAt(ingress, 'spec', 'rules');
  return (rules.length > 0 ? rules : [{}]).flatMap((rule) => {
    const host = textAt(rule, 'host') || address;
    const secure = certified.some((pattern) => covers(String(pattern), host));
    return [...listAt(rule, 'http', 'paths'), fallback].flatMap((path) => {
      const service = textAt(path, 'backend', 'service', 'name');
      return service && (!services || services.includes(service)) ? urlsOf(secure, host, textAt(path, 'path')) : [];
    });
  });
}

const parentOf = (route: unknown) =>
  listAt(route, 'spec', 'parentRefs').find((parent) => ['', 'Gateway'].includes(textAt(parent, 'kind')));

/** Returns the first Gateway of an HTTPRoute. */
export function gatewayOf(route: unknown): Ref | undefined {
  const parent = parentOf(route);
  if (!parent) return undefined;
  const namespace = textAt(parent, 'namespace') || textAt(route, 'metadata', 'namespace');
  return { resource: 'gateways.gateway.networking.k8s.io', namespace, name: textAt(parent, 'name') };
}

/** Like ingressUrls. The Gateway's listeners have the scheme and the port; HTTPS is preferred. */
export function httpRouteUrls(route: unknown, gateway: unknown, services?: string[]): string[] {
  const [section, port] = [textAt(parentOf(route), 'sectionName'), memberAt(parentOf(route), 'port')];
  const listeners = ['HTTPS', 'HTTP']
    .flatMap((protocol) => listAt(gateway, 'spec', 'listeners').filter((one) => textAt(one, 'protocol') === protocol))
    .filter((one) => (!section || section === textAt(one, 'name')) && (!port || port === memberAt(one, 'port')));
  const paths = listAt(route, 'spec', 'rules')
    .filter((rule) => !services || listAt(rule, 'backendRefs').some((one) => services.includes(textAt(one, 'name'))))
    .map((rule) => textAt(listAt(rule, 'matches')[0], 'path', 'value'));
  const address = textAt(listAt(gateway, 'status', 'addresses')[0], 'value');
  const named = listAt(route, 'spec', 'hostnames').map(String);
  const hosts = named.length > 0 ? named : listeners.map((one) => textAt(one, 'hostname') || address);
  return hosts.flatMap((host) => {
    const listener = listeners.find((one) => covers(textAt(one, 'hostname') || host, host));
    if (!listener) return [];
    const secure = textAt(listener, 'protocol') === 'HTTPS';
    return paths.flatMap((path) => urlsOf(secure, host, path, Number(memberAt(listener, 'port'))));
  });
}
