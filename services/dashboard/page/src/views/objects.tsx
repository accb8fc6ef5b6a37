import { safe } from '../core/format';
import { useKinds } from '../core/kinds';
import { useMoment } from '../core/moment';
import { Empty } from '../parts/states';
import { KindList } from './objects/kinds';
import { KindTable } from './objects/table';
import './objects.css';

export function ObjectsView({ resource }: { resource?: string }) {
  const kind = useKinds().find((served) => served.resource === resource);
  const { live } = useMoment();
  if (!resource) {
    return (
      <div className="page">
        <h1>Objects</h1>
        <KindList />
      </div>
    );
  }
  return (
    <div className="page fill objects">
      <KindList selected={resource} />
      {kind && !(kind.gone && live) ? (
        <KindTable key={resource} kind={kind} />
      ) : (
        <div className="grow">
          <Empty icon="search" title={`This cluster has no kind ${safe(resource)}`}>
            {kind && 'Its definition was deleted. Go back in time to see its objects.'}
          </Empty>
        </div>
      )}
    </div>
  );
}
