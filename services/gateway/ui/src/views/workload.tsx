import type { Ref } from '../core/types';
import { Empty } from '../parts/states';

export function WorkloadView(_: { object: Ref }) {
  return <Empty title="Workload" />;
}
