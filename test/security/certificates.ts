/** Certificates for tests: good, expired and foreign ones, as PEM text. */
import {
  type CertificateRequest,
  type CertifiedKey,
  createAuthority,
  issueCertificate,
  type Validity,
  validFor,
} from '../../src/platform/tls/certificate-authority.ts';

/** The fields are named as in `node:tls`. */
export interface TestCertificate {
  readonly cert: string;
  readonly key: string;
  /** Both in one text, as `ssl.keystore.location` holds them. */
  readonly keystore: string;
}

export const LOCAL_HOSTS = ['localhost', '127.0.0.1', '::1'];
export const EXPIRED: Validity = { notBefore: new Date('2020-01-01'), notAfter: new Date('2021-01-01') };

export class TestAuthority {
  readonly #own: CertifiedKey;

  private constructor(own: CertifiedKey) {
    this.#own = own;
  }

  static async create(subject = 'CN=Test authority', validity: Validity = validFor(3650)): Promise<TestAuthority> {
    return new TestAuthority(await createAuthority({ subject: attributesOf(subject), ...validity }));
  }

  /** The authority's certificate. */
  get ca(): string {
    return this.#own.certificate;
  }

  /** `subject` follows RFC 2253: `CN=alice,O=Shop\, Inc`. By default the certificate is for this machine and valid for a year. */
  async issue(subject: string, options: Partial<Omit<CertificateRequest, 'subject'>> = {}): Promise<TestCertificate> {
    const request = { subject: attributesOf(subject), hosts: LOCAL_HOSTS, ...validFor(365), ...options };
    const { certificate, key } = await issueCertificate(this.#own, request);
    return { cert: certificate, key, keystore: key + certificate };
  }
}

function attributesOf(subject: string): CertificateRequest['subject'] {
  return Array.from(subject.matchAll(/([\w.]+)=((?:[^\\,]|\\.)*)/g), ([, type = '', value = '']) => [
    type,
    value.replaceAll(/\\(.)/g, '$1'),
  ]);
}

async function makeCertificates() {
  const [authority, other] = await Promise.all([TestAuthority.create(), TestAuthority.create('CN=Another authority')]);
  return {
    authority,
    ca: authority.ca,
    broker: await authority.issue('CN=broker'),
    client: await authority.issue('CN=alice', { hosts: [] }),
    expired: await authority.issue('CN=expired', EXPIRED),
    /** Good, but for another machine. */
    wrongHost: await authority.issue('CN=elsewhere', { hosts: ['elsewhere.invalid'] }),
    foreignCa: other.ca,
    /** Like `broker`, but signed by `foreignCa`. */
    foreign: await other.issue('CN=broker'),
  };
}

export type TestCertificates = Awaited<ReturnType<typeof makeCertificates>>;

let made: Promise<TestCertificates> | undefined;

/** The standard set, created once per process. */
export function testCertificates(): Promise<TestCertificates> {
  made ??= makeCertificates();
  return made;
}
