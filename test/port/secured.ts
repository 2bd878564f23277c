/** Ports with TLS, set up from settings as a broker does it. */
import { silentLogger } from '../../src/base/environment.ts';
import { Secret } from '../../src/base/secret.ts';
import type { TlsSettings } from '../../src/broker/config/security.ts';
import { BrokerTls } from '../../src/server/broker-tls.ts';
import type { TestCertificate } from '../security/certificates.ts';

export const NO_KEYSTORE: TlsSettings['keystore'] = {
  type: undefined,
  location: undefined,
  keyLocation: undefined,
  password: undefined,
  keyPassword: undefined,
  key: undefined,
  certificateChain: undefined,
};

export function settingsOf({ cert, key }: TestCertificate, ca: string | undefined, more: Partial<TlsSettings> = {}): TlsSettings {
  return {
    keystore: { ...NO_KEYSTORE, key: new Secret(key), certificateChain: cert },
    truststore: { type: undefined, location: undefined, certificates: ca },
    clientAuth: 'none',
    principalMappingRules: 'DEFAULT',
    checksHostname: true,
    protocols: ['TLSv1.2', 'TLSv1.3'],
    cipherSuites: [],
    ...more,
  };
}

/** Opens TLS for a single listener, `SSL`. */
export function brokerTls(tls: TlsSettings, log = silentLogger): Promise<BrokerTls> {
  return BrokerTls.open({ listeners: new Map([['SSL', { protocol: 'SSL', tls, sasl: undefined }]]) }, log);
}
