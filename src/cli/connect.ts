/** Connects the SDK's client for the command line: with no log except for waits and skips, and errors that refer to flags. */
import { NO_ROOM_FOR_CONNECTION } from '../base/connection-usage.ts';
import { silentLogger } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import { type Client, type ClientLogger, connect } from '../client/index.ts';
import type { Access } from './access/access.ts';

/** Connects to the cluster. `notify` gets notes for the user. Throws BROKER_NOT_AVAILABLE with the addresses, or a TLS or login error. */
export async function connectCluster(
  bootstrap: string,
  signal: AbortSignal,
  { tls, sasl, clientId }: Access = {},
  notify: (text: string) => void = () => {},
): Promise<Client> {
  try {
    return await connect({
      bootstrap,
      tls,
      sasl,
      clientId,
      administrator: true,
      signal,
      logger: waitLogger(notify),
    });
  } catch (error) {
    if (!(error instanceof FlotillaError) || error.code !== 'BROKER_NOT_AVAILABLE') throw error;
    if (error.message.includes(NO_ROOM_FOR_CONNECTION)) throw error;
    throw new FlotillaError('BROKER_NOT_AVAILABLE', `No broker answers at ${bootstrap}.`, { cause: error });
  }
}

/** Returns a logger that reports only stalls and skipped batches. Only the client knows why it keeps retrying, and what it skips. */
export function waitLogger(notify: (text: string) => void): ClientLogger {
  return {
    ...silentLogger,
    warn: (event, fields) => {
      if (event === 'operation.stalled' || event === 'batch.skipped') notify(String(fields?.['advice']));
    },
    info: (event, fields) => {
      if (event === 'operation.resumed') notify(`The wait is over: ${fields?.['operation']}.`);
    },
  };
}
