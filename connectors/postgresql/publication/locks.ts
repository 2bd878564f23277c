/** Runs the statements whose locks block the application. */
import { type Connection, stateOf } from '../connection.ts';

/** The application's statements also queue behind a lock that is only waited for, so the wait ends soon. */
const TIMEOUT = '200ms';
const QUERY_CANCELED = '57014';

/**
 * Runs statements in one transaction. The first must take the locks, and has a time limit.
 * @throws OutageError if it runs out of time
 */
export async function runBriefly(sql: Connection, action: string, [first, ...others]: readonly string[]): Promise<void> {
  // Unlike `lock_timeout`, this limit covers all of a statement's locks together.
  const limit = (time: string) => `SELECT set_config('statement_timeout', '${time}', true)`;
  // Statements that are sent together share one transaction, which ends also if one fails.
  await sql.query(action, [limit(TIMEOUT), first, limit('0'), ...others].join('; '));
}

export function isLockTimeout(error: unknown): boolean {
  return stateOf(error) === QUERY_CANCELED;
}
