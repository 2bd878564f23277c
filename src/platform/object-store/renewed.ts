/** Keeps the credential of a cloud identity fresh. */

export interface Expiring<T> {
  readonly value: T;
  /** From now. Infinite if it does not expire. */
  readonly lifeMs: number;
}

/** The time for one fetch. It is less than a request's default timeout, so that the caller learns the cause. */
export const IDENTITY_TIMEOUT_MS = 8_000;
/** A credential can also be revoked, or replaced in its file. */
const MAX_AGE_MS = 600_000;
/** The least time between two fetches. */
const PAUSE_MS = 1_000;

/**
 * Returns a function that gives the credential. It renews that in the background from half its life on, so a short outage of the issuer
 * harms nobody. `fetch` must limit its own time.
 */
export function renewed<T>(fetch: () => Promise<Expiring<T>>, nowMs = () => performance.now()): () => Promise<T> {
  let held: { readonly value: T; readonly endMs: number } | undefined;
  let latest: Promise<T> | undefined;
  let dueMs = 0;
  const renew = async () => {
    dueMs = Number.POSITIVE_INFINITY;
    const { value, lifeMs } = await fetch();
    held = { value, endMs: nowMs() + lifeMs };
    dueMs = nowMs() + Math.max(PAUSE_MS, Math.min(lifeMs / 2, MAX_AGE_MS));
    return value;
  };
  return async () => {
    if (latest === undefined || nowMs() >= dueMs) {
      latest = renew();
      // Callers get the error once the held credential has expired.
      latest.catch(() => {
        dueMs = nowMs() + PAUSE_MS;
      });
    }
    return held !== undefined && nowMs() < held.endMs ? held.value : latest;
  };
}
