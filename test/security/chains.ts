/** Certificates for tests of whole chains: intermediates, cross-signed copies, and any dates or key usages. */
import 'reflect-metadata';
import { webcrypto, X509Certificate } from 'node:crypto';
import * as x509 from '@peculiar/x509';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const DAY_MS = 86_400_000;

export interface Issued {
  readonly name: string;
  readonly keys: webcrypto.CryptoKeyPair;
  /** The certificate and its private key, as PEM. */
  readonly cert: string;
  readonly key: string;
  readonly parsed: X509Certificate;
}

export interface IssueOptions {
  /** Default: it signs itself. */
  readonly by?: Issued;
  /** Days from now. Default: valid from 100 days ago, for a year from now. */
  readonly from?: number;
  readonly until?: number;
  /** Certifies the key of another certificate again, as a renewal or a cross-signature does. */
  readonly copyOf?: Issued;
}

export function authority(name: string, options: IssueOptions = {}): Promise<Issued> {
  return issue(name, options, [new x509.BasicConstraintsExtension(true, undefined, true)]);
}

/** By default it is for 127.0.0.1, as a server and as a client. */
export function leaf(
  name: string,
  options: IssueOptions & { readonly ip?: string; readonly usages?: readonly ('serverAuth' | 'clientAuth')[] },
): Promise<Issued> {
  const { ip = '127.0.0.1', usages = ['serverAuth', 'clientAuth'] } = options;
  return issue(name, options, [
    new x509.SubjectAlternativeNameExtension([{ type: 'ip', value: ip }]),
    new x509.ExtendedKeyUsageExtension(usages.map((usage) => x509.ExtendedKeyUsage[usage])),
  ]);
}

export const bundleOf = (...certificates: readonly Issued[]) => certificates.map(({ cert }) => cert).join('');
export const keystoreOf = (own: Issued, ...issuers: readonly Issued[]) => own.key + bundleOf(own, ...issuers);

async function issue(name: string, { by, from = -100, until = 365, copyOf }: IssueOptions, extensions: x509.Extension[]): Promise<Issued> {
  const keys = copyOf?.keys ?? (await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']));
  const certificate = await x509.X509CertificateGenerator.create({
    subject: `CN=${name}`,
    issuer: `CN=${by?.name ?? name}`,
    notBefore: new Date(Date.now() + from * DAY_MS),
    notAfter: new Date(Date.now() + until * DAY_MS),
    signingAlgorithm: ALGORITHM,
    publicKey: keys.publicKey as never,
    signingKey: (by?.keys ?? keys).privateKey as never,
    extensions,
  });
  const cert = `${certificate.toString('pem')}\n`;
  const key = `${x509.PemConverter.encode(await webcrypto.subtle.exportKey('pkcs8', keys.privateKey), 'PRIVATE KEY')}\n`;
  return { name, keys, cert, key, parsed: new X509Certificate(cert) };
}
