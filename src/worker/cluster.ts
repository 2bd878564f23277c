/** How a worker and its threads reach the cluster. */

import { abortError } from '../base/abort.ts';
import { backoffMs } from '../base/backoff.ts';
import type { Logger } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import { pause } from '../base/pause.ts';
import { type Client, type ClientOptions, connect, type TlsOptions } from '../client/index.ts';
import { nodeEnvironment } from '../platform/environment.ts';

/** The addresses, TLS settings and login with which a worker connects to its cluster. */
export interface ClusterAccess extends Pick<ClientOptions, 'sasl' | 'clientId'> {
  readonly bootstrap: string;
  readonly tls?: TlsOptions | undefined;
}

/** The timeout of the first attempt to connect. It is short, so that the log soon says what the worker is waiting for. */
const CONNECT_MS = 2_000;
const WARN_EVERY_MS = 30_000;
/** Errors that mean the cluster is still starting. It may not have enough brokers for a new topic yet. */
const NOT_UP_YET = /^(?:BROKER_NOT_AVAILABLE|INVALID_REPLICATION_FACTOR)$/;

/** Connects, and waits for as long as the cluster is down. @throws FlotillaError if TLS or the login fails; ABORTED */
export function connectWhenUp(access: ClusterAccess, log: Logger, signal: AbortSignal): Promise<Client> {
  return whenUp(log, signal, (failures) => {
    const connectTimeoutMs = failures === 0 ? CONNECT_MS : undefined;
    return connect({ ...access, logger: log, connectTimeoutMs, signal });
  });
}

/** Repeats `work` for as long as it fails because the cluster is not up. */
export async function whenUp<Result>(log: Logger, signal: AbortSignal, work: (failures: number) => Promise<Result>): Promise<Result> {
  for (let failures = 0, warnedMs = Number.NEGATIVE_INFINITY; ; failures++) {
    try {
      return await work(failures);
    } catch (error) {
      if (signal.aborted || !(error instanceof FlotillaError && (error.retriable || NOT_UP_YET.test(error.code)))) throw error;
      if (performance.now() - warnedMs >= WARN_EVERY_MS) {
        warnedMs = performance.now();
        log.warn('worker.waiting', { reason: error.message });
      }
    }
    await pause(nodeEnvironment, backoffMs(failures, nodeEnvironment), signal, abortError);
  }
}
