import { Empty } from '../parts/states';

export function DiffView() {
  return <Empty title="Diff" />;
}
