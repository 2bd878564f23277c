/** A connector's access to files and hosts. Each call enforces the limits that the worker's operator has set. */
import type { KafkaClient, KafkaOptions } from './kafka.ts';

export interface HttpRequest {
  readonly url: string;
  /** Default: GET. */
  readonly method?: string | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly body?: string | Uint8Array | undefined;
  /** A body of any size, in the place of `body`. It is sent in chunks, and `timeoutMs` begins again with each. */
  readonly chunks?: AsyncIterable<Uint8Array> | undefined;
  /** The time for the whole exchange, in milliseconds. Default: 30,000. */
  readonly timeoutMs?: number | undefined;
  /** The time to connect, in milliseconds. Default: `timeoutMs`. */
  readonly connectTimeoutMs?: number | undefined;
  /** The largest body of an answer, after decompression. Default: 64 MiB. */
  readonly maxBytes?: number | undefined;
  /** Certificates and a private key for TLS, as PEM text. Default: Node's certificate authorities, and no client certificate. */
  readonly tls?: { readonly ca?: string; readonly cert?: string; readonly key?: string; readonly passphrase?: string } | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface HttpAnswer {
  readonly status: number;
  /** The response's headers, by name in lower case. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Uint8Array;
}

/** An anonymous temporary file, which disappears when the process ends. Its methods throw the errors of `fileError`. */
export interface ScratchFile {
  write(bytes: Uint8Array, position: number): void;
  /** Fills `into` with bytes that were written. */
  read(into: Uint8Array, position: number): void;
  close(): void;
}

export interface Codec {
  compress(bytes: Uint8Array): Uint8Array;
  /** @throws if the bytes are damaged, or the result has more than `maxBytes` */
  decompress(bytes: Uint8Array, maxBytes: number): Uint8Array;
}

export interface Codecs {
  /** Codecs that compress one block at a time. `deflate`, `lz4` and `snappy` have no framing. */
  readonly blocks: Readonly<Record<'brotli' | 'deflate' | 'gzip' | 'lz4' | 'snappy' | 'zstd', Codec>>;
  crc32(bytes: Uint8Array): number;
  randomBytes(count: number): Uint8Array;
  gzip(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array>;
  gunzip(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array>;
}

export interface AwsKey {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface AwsRole {
  readonly arn: string;
  readonly sessionName: string;
  readonly externalId?: string | undefined;
  /** The key that assumes the role. Default: the worker's identity. */
  readonly key?: AwsKey | undefined;
}

/** A connector's request for temporary AWS credentials, with the host that it will use them for. */
export interface AwsKeyRequest {
  /** The host to which the connector will send requests signed with the key. */
  readonly host: string;
  readonly port: number;
  /** Whether TLS checks the host's name against the usual public authorities. */
  readonly isVerified: boolean;
  /** The region in which STS is asked. */
  readonly region: string;
  /** The role to assume. Default: none, so the key is that of the worker's own identity. */
  readonly role?: AwsRole | undefined;
}

/** A connector's access to files, hosts and cloud credentials. Each call enforces the limits that the worker's operator has set. */
export interface System {
  /**
   * Returns the absolute path of a file, with its links resolved. The file need not exist. Call it before each `open`.
   * @param operation what the connector does there. Default: a source reads, and a sink writes.
   * @throws ConnectorError if the path is not below `flotilla.connect.file.roots`, or is closed to the connector's owner
   */
  realPath(path: string, operation?: 'read' | 'write'): Promise<string>;
  /**
   * Returns an IP address of a host. Connect to that address and not to the name, which may resolve differently the next time.
   * @throws ConnectorError if `flotilla.connect.allowed.hosts` forbids it; OutageError if the name does not resolve
   */
  address(host: string, port: number): Promise<string>;
  /**
   * Sends a request, and returns the answer whatever its status. It keeps connections alive, and follows no redirect.
   * @throws the errors of {@link address}; OutageError if there is no answer; ConnectorError if the answer is too large or TLS fails
   */
  http(request: HttpRequest): Promise<HttpAnswer>;
  /** Opens a client for a cluster that speaks Kafka's protocol. Its calls also throw the errors of {@link address}. Close it when done. */
  kafka(options: KafkaOptions): Promise<KafkaClient>;
  /** Opens a file for what does not fit into memory, in the worker's `flotilla.sql.state.dir`. Close it when the task ends. */
  scratchFile(): ScratchFile;
  codecs(): Promise<Codecs>;
  /**
   * Returns a key of the worker's identity in AWS, or of a role. The worker renews it, so call this for each request.
   * @throws ConnectorError unless the keys `flotilla.connect.aws.*` allow the identity and the host, and the owner has a grant;
   * OutageError if AWS gives no key now
   */
  awsKey(request: AwsKeyRequest): Promise<AwsKey>;
}
