import type { Ref } from '../core/types';
import { Empty } from '../parts/states';

export function ObjectView(_: { object: Ref }) {
  return <Empty title="Object" />;
}
