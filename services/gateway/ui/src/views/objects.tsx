import { Empty } from '../parts/states';

export function ObjectsView(_: { resource?: string }) {
  return <Empty title="Objects" />;
}
