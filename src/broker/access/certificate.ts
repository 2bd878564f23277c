/** A certificate of a listener's keystore or truststore. */
export interface CertificateInUse {
  readonly listener: string;
  /** In RFC 2253 format. */
  readonly subject: string;
  /** When it expires, in milliseconds since 1970. */
  readonly notAfterMs: number;
  /** False only for the broker's own. True for the rest of its chain, and for the truststore. */
  readonly isAuthority: boolean;
  /**
   * Who depends on the certificate:
   *
   * - `listener`: it is the broker's own, or an authority in its chain. Once it has expired, nobody can connect.
   * - `clients`: it is a trusted authority that may have issued client certificates.
   * - `nobody`: it is neither, such as an unrelated root in a bundle, or an old copy of an issuer.
   */
  readonly neededBy: 'listener' | 'clients' | 'nobody';
  /** The reason that the listener's changed files are not in use. Set only on the broker's own certificate. */
  readonly problem: string | undefined;
}
