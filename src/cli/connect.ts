/** The SDK's client as the command line wants it: with every codec, silent, and with errors that name flags. */
import { silentLogger } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import { connect } from '../client/connect.ts';
import type { Client } from '../client/index.ts';
import { nativeCompressions } from '../platform/compression-native.ts';
import type { Access } from './access/access.ts';

/** Errors: BROKER_NOT_AVAILABLE naming the addresses, and those of TLS and logins. */
export async function connectCluster(bootstrap: string, signal: AbortSignal, { tls, sasl, clientId }: Access = {}): Promise<Client> {
  try {
    // Commands say themselves what a person is to know.
    return await connect({ bootstrap, tls, sasl, clientId, signal, codecs: nativeCompressions, logger: silentLogger });
  } catch (error) {
    if (!(error instanceof FlotillaError) || error.code !== 'BROKER_NOT_AVAILABLE') throw error;
    throw new FlotillaError('BROKER_NOT_AVAILABLE', `No broker answers at ${bootstrap}.`, { cause: error });
  }
}
