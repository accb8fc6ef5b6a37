import { useRead } from '../../core/query';
import type { HistoryEvent, Ref } from '../../core/types';
import { isAbout, readState } from '../object/reads';
import { gatewayOf, httpRouteUrls, ingressUrls } from './addresses';

const MAX_LINKS = 4;
/** Stands in for a Gateway that can't be read, such as a shared one in another namespace. */
const USUAL_GATEWAY = { spec: { listeners: [{ protocol: 'HTTP', port: 80 }] } };

/** Links to the application behind these routes, as facts of a Heading. With `services`, only to their paths. */
export function AppLinks({ routes, services }: { routes: Ref[]; services?: string[] }) {
  const read = async (at: number | undefined, signal: AbortSignal) => {
    const get = async (ref: Ref) => (await readState(ref, at, signal))?.items[0];
    const pages = routes.filter((ref) => !ref.resource.startsWith('grpcroutes'));
    const urls = pages.slice(0, MAX_LINKS).map(async (ref) => {
      const route = await get(ref);
      const gateway = gatewayOf(route);
      if (!gateway) return ingressUrls(route, services);
      return httpRouteUrls(route, await get(gateway).catch(() => USUAL_GATEWAY), services);
    });
    return [...new Set((await Promise.all(urls)).flat())].slice(0, MAX_LINKS);
  };
  const concerns = (event: HistoryEvent) => event.resource === 'gateways' || routes.some((ref) => isAbout(ref)(event));
  const key = routes.length > 0 ? JSON.stringify([routes, services]) : null;
  const { data = [] } = useRead(key, read, { background: true, detail: true, concerns });
  return (
    <>
      {data.map((url) => (
        <span key={url}>
          <a className="link" href={url} target="_blank" rel="noopener noreferrer" title="Open the application">
            {url}
          </a>
        </span>
      ))}
    </>
  );
}
