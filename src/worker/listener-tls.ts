/** The TLS of a worker's listener. As on a broker, renewed certificates take effect without a restart. */
import type { Logger } from '../base/environment.ts';
import { pause } from '../base/pause.ts';
import { nodeEnvironment } from '../platform/environment.ts';
import type { TlsVersion } from '../platform/tls/ciphers.ts';
import { ListenerTls as Stores } from '../platform/tls/listener.ts';
import type { WorkerConfig } from './config/config.ts';
import type { ListenerTls } from './http/listener.ts';

const POLL_MS = 1_000;

/** Watches the files until the signal fires. @throws FlotillaError INVALID_CONFIG */
export async function openTls({ keys }: WorkerConfig, log: Logger, signal: AbortSignal): Promise<ListenerTls> {
  const settings = {
    keystore: {
      location: keys['listeners.https.ssl.keystore.location'],
      keyLocation: keys['listeners.https.ssl.key.location'] || undefined,
      password: keys['listeners.https.ssl.keystore.password'],
      keyPassword: keys['listeners.https.ssl.key.password'],
      key: undefined,
      certificateChain: undefined,
    },
    truststore: { location: keys['listeners.https.ssl.truststore.location'] || undefined, certificates: undefined },
    protocols: keys['listeners.https.ssl.enabled.protocols'] as readonly TlsVersion[],
    cipherSuites: keys['listeners.https.ssl.cipher.suites'],
  };
  const stores = await Stores.open('https', settings, log);
  void (async () => {
    for (; !signal.aborted; await pause(nodeEnvironment, POLL_MS, signal)) await stores.reloadIfChanged();
  })();
  return {
    context: () => stores.current.context,
    clientAuth: keys['listeners.https.ssl.client.auth'],
    principalMappingRules: keys['listeners.https.ssl.principal.mapping.rules'],
  };
}
