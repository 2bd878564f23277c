import type { StoreView } from './backups/health.ts';
import type { SourceServices } from './links/controller/source-calls.ts';
import type { LinksView } from './links/health.ts';
import type { QueueOperations } from './queues/operations/served.ts';

/** Everything that a whole broker does for clients. The protocols other than gRPC are served from it. */
export interface ServedOperations extends QueueOperations {
  readonly linkSource: SourceServices;
  readonly links: LinksView;
  readonly store: StoreView;
}
