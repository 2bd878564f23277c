/** What brokers and workers agree on, so that a broker can pass Kafka Connect's REST API on without loading it. */
import { RELEASE } from '../base/release.ts';

/**
 * A broker names the principal that it has authenticated, percent-encoded. The worker identifies the caller by itself, and refuses the call
 * if the two differ. So the header can only take rights away, and forging it gains nothing.
 */
export const CALLER_HEADER = 'flotilla-caller';
/** Marks a worker's answers. A broker passes no other answer on. */
export const WORKER_HEADER = 'flotilla-worker';
/** Marks a call that only looks. `flotilla dev` starts no worker for it. */
export const PASSIVE_HEADER = 'flotilla-passive';
/** How long a worker works on one call, as in Kafka. */
export const CONNECT_CALL_MS = 90_000;

/** `path` has no query. */
export function isConnectPath(path: string): boolean {
  return /^\/(?:connectors|connector-plugins|admin\/(?:loggers|grants)|health)(?:\/|$)/.test(path);
}

/** The answer to `GET /`. Tools choose their calls by `version`, so it is the release of Kafka whose API this is. */
export function serverInfo(clusterId: string | undefined) {
  return { version: '4.3.1', commit: `flotilla-${RELEASE}`, kafka_cluster_id: clusterId ?? null };
}
