import { Empty } from '../parts/states';

export function EventsView() {
  return <Empty title="Events" />;
}
