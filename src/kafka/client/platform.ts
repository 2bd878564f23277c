/**
 * The sockets, files, HTTP and AWS calls that a cluster link's Kafka client needs from its process. src/server/links implements them on
 * Node, and test/links in the simulator.
 */

import type { Cryptography } from '../../base/cryptography.ts';
import type { Environment } from '../../base/environment.ts';
import type { AccessKey } from '../../base/kafka-logins.ts';
import type { Expiring } from '../../base/token-cache.ts';
import type { AwsLimits } from '../../contracts/aws-limits.ts';
import type { Dial } from './transport.ts';

/**
 * The sockets, files, HTTP and AWS calls that a cluster link needs to connect to its source. Each function has its own timeout, and fails
 * with a FlotillaError whose message holds no secret.
 */
export interface SourcePlatform {
  readonly environment: Environment;
  readonly cryptography: Cryptography;
  readonly awsLimits: AwsLimits;
  readonly dial: Dial;
  /** Returns a function that opens TLS connections with these settings. */
  secureDial(tls: SourceTls): Dial;
  /** Reads a file in the broker's directory for secrets. `setting` is the key that names the file, for error messages. */
  readFile(path: string, setting: string): Promise<Buffer>;
  /** Sends an HTTP POST, and resolves with a response of any status. It follows no redirect. */
  post(request: PostRequest): Promise<{ readonly status: number; readonly body: string }>;
  /** Fetches a key for the broker's own identity in AWS. */
  fetchOwnAwsKey(region: string): Promise<Expiring<AccessKey>>;
  assumeRole(key: AccessKey, role: AwsRole): Promise<Expiring<AccessKey>>;
  /** Signs the token for a login to MSK. */
  mskToken(key: AccessKey, region: string, nowMs: number): string;
}

/** Certificates or a private key, as PEM or PKCS12. They come from a file, or from the text of a setting. */
export interface TlsStore {
  /** The name of the setting that holds the certificates or the key, or that names their file. It is used in error messages. */
  readonly setting: string;
  /** The file that the bytes were read from. Undefined if they come from a setting's text. */
  readonly path: string | undefined;
  readonly bytes: Buffer;
}

/** The TLS settings with which a cluster link connects to its source cluster. */
export interface SourceTls {
  /** The stores that together hold the client's key and certificates. Empty without a client certificate. */
  readonly keystore: readonly TlsStore[];
  readonly password: string | undefined;
  readonly keyPassword: string | undefined;
  readonly truststore: TlsStore | undefined;
  readonly checksHostname: boolean;
  readonly protocols: readonly ('TLSv1.2' | 'TLSv1.3')[];
  readonly cipherSuites: readonly string[];
}

export interface PostRequest {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  readonly truststore?: TlsStore | undefined;
}

export interface AwsRole {
  readonly arn: string;
  readonly sessionName: string;
  readonly externalId: string | undefined;
  /** The region in which STS is asked. */
  readonly region: string;
}
