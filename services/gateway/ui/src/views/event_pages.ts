import { ApiError, isEvent, linesOf, type Params, request } from '../core/api';
import type { Frame } from '../core/types';
import type { Page } from './event_feed';

/** Reads /events with `last`. */
export async function readPage(params: Params, signal?: AbortSignal): Promise<Page> {
  const page: Page = { events: [], after: 0, upTo: 0, older: false };
  for await (const lines of linesOf(await request('/history/v1/events', params, { signal }))) {
    for (const line of lines.filter(Boolean)) {
      const frame: Frame & { older?: boolean } = JSON.parse(line);
      if (isEvent(frame)) page.events.push(frame);
      else if (frame.type === 'start') Object.assign(page, { after: frame.revision, older: Boolean(frame.older) });
      else if (frame.type === 'end') return { ...page, upTo: frame.revision };
      else if (frame.status) throw new ApiError(frame.status.code, frame.status.message, frame.status);
    }
  }
  throw new ApiError(0, 'The answer was cut off.');
}
