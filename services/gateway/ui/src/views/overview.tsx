import { Empty } from '../parts/states';

export function OverviewView() {
  return <Empty title="Overview" />;
}
