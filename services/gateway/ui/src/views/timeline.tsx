import { Empty } from '../parts/states';

export function TimelineView() {
  return <Empty title="Timeline" />;
}
