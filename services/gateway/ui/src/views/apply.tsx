import { Empty } from '../parts/states';

export function ApplyView() {
  return <Empty title="Apply" />;
}
