/** Tells a worker whether it must load SQL. It imports nothing else of SQL. */
import type { Environment, Logger } from '../../base/environment.ts';
import type { Client } from '../../client/index.ts';

/** A worker passes GET of this path, with an application's name after it, to `stateHandler`. The calls are signed, and have no login. */
export const STATE_PATH = '/sql-state/';

type Access = { readonly client: Client; readonly environment: Environment; readonly log: Logger };

/** Whether the cluster has a lasting query now. */
export declare function hasQueries(access: Access, signal: AbortSignal): Promise<boolean>;

/** Resolves with true as soon as the cluster has a lasting query, or with false when the signal fires. It never rejects. */
export declare function untilQueries(access: Access, signal: AbortSignal): Promise<boolean>;
