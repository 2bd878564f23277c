import { allCompressions } from '../platform/compression/all.ts';
import { quickZstd } from '../platform/compression/codecs.ts';
import { crc32c } from '../platform/crc32c.ts';
import { nodeCryptography as cryptography } from '../platform/cryptography.ts';
import { nodeEnvironment } from '../platform/environment.ts';
import { nodeAsyncContexts } from '../platform/process/async-context.ts';
import { openChannel, processWarnings } from '../platform/process/diagnostics.ts';
import { CompressionTable } from '../record/compression.ts';
import { clientConnect } from '../rpc/single-stream/channel.ts';
import { Client } from './client.ts';
import { type ConnectOptions, checkConnect } from './connect-options.ts';

/**
 * Connects to a cluster.
 *
 * ```ts
 * await using client = await connect({ bootstrap: '127.0.0.1:7101' });
 * const { partition, offset } = await client.send('orders', { key: 'a', value: '1' });
 * ```
 * @throws FlotillaError BROKER_NOT_AVAILABLE (no broker answered within connectTimeoutMs, default 10,000), INVALID_REQUEST (options),
 *   SSL_HANDSHAKE_FAILED, SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM, UNSUPPORTED_VERSION, ABORTED
 */
export async function connect(options: ConnectOptions): Promise<Client> {
  const { codecs = [], tls } = checkConnect(options);
  const compression = new CompressionTable([...allCompressions, ...codecs]);
  const batches = { compression, autoCodec: quickZstd, crc32c };
  const transport = { connect: clientConnect(tls), confidential: tls !== undefined };
  return Client.open(
    {
      environment: nodeEnvironment,
      ...transport,
      ...batches,
      cryptography,
      openChannel,
      contexts: nodeAsyncContexts,
      logger: processWarnings,
    },
    options,
  );
}
