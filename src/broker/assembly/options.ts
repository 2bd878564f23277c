/** The dependencies that are injected into a broker: everything that is impure or belongs to a transport. */
import type { Compute } from '../../base/compute.ts';
import type { ConnectionRefusals, ConnectionUsage } from '../../base/connection-usage.ts';
import type { Cryptography } from '../../base/cryptography.ts';
import type { AuditOutput, Disk, Environment, Logger, LogLevel, StateStore } from '../../base/environment.ts';
import type { BrokerId } from '../../base/ids.ts';
import type { RemotePlatform } from '../../base/object-store.ts';
import type { TokenRules, TokenVerifier } from '../../base/token-verifier.ts';
import type { MakeCore, PeerIdentity, PeerTransport } from '../../raft/types.ts';
import type { CompressionTable } from '../../record/compression.ts';
import type { Crc32c } from '../../record/types.ts';
import type { Connect, Dial, RpcService, StreamHandler } from '../../rpc/types.ts';
import type { SchemaWorker } from '../../schema/worker-requests.ts';
import type { AskPeersForTrust, ListenerCertificates } from '../access/brokers/trust.ts';
import type { CertificateInUse } from '../access/certificate.ts';
import type { Logins } from '../access/logins/logins.ts';
import type { Quotas } from '../access/quotas/quotas.ts';
import type { BrokerConfig } from '../config/config.ts';
import type { FlowSource } from '../operations/flows/flows.ts';

/** A transport between brokers, with the handlers that this broker serves for it. */
export interface ServedTransport extends PeerTransport {
  handlers(): [string, StreamHandler][];
  /** Returns the address that a broker with an open stream to this one reports. Undefined if it has no stream or reports no address. */
  callerAddress(brokerId: BrokerId): string | undefined;
  /** Bytes waiting to be sent to other brokers. */
  readonly pendingBytes: number;
}

export interface BrokerOptions {
  readonly config: BrokerConfig;
  readonly environment: Environment;
  readonly disk: Disk;
  readonly openStateStore: (path: string) => Promise<StateStore>;
  /** Opens object stores. Required if flotilla.remote.storage.url is set. */
  readonly remote?: RemotePlatform | undefined;
  readonly connect: Dial;
  /**
   * Opens the connections that carry Raft messages (the lanes), if they are of a different kind than those for calls. Default: `connect`.
   */
  readonly connectLane?: Dial | undefined;
  readonly createTransport: (options: {
    readonly identity: PeerIdentity;
    readonly connect: Connect;
    readonly environment: Environment;
    readonly log: Logger;
  }) => ServedTransport;
  readonly serve: Serve;
  /** The IEEE CRC-32, for files and state machines. */
  readonly crc32: (bytes: Uint8Array, seed?: number) => number;
  readonly crc32c: Crc32c;
  /** Used to inspect batches. */
  readonly compression: CompressionTable;
  /** Runs compaction and the inspection of large batches off the event loop. Closed with the broker. */
  readonly compute: Compute;
  /** Parses and compares large schemas. Closed with the broker. Default: the event loop does that. */
  readonly schemaWorker?: SchemaWorker | undefined;
  /** Hashes passwords and generates random bytes for logins. Closed with the broker. */
  readonly cryptography: Cryptography & { close?(): Promise<void> };
  /** Opens a verifier of OAuth tokens when the first one arrives. Required if a listener accepts OAUTHBEARER. */
  readonly openTokenVerifier?: ((rules: TokenRules) => Promise<TokenVerifier>) | undefined;
  /**
   * Opens the module that detects problems (findings) of connectors, queries and groups. Called at its first use. Without it the broker
   * reports no findings.
   */
  readonly openFlows?: ((platform: OwnPlatform, bootstrap: string, log: Logger) => Promise<FlowSource>) | undefined;
  /** Listeners that other machines can reach and that lack TLS or a login, for `cluster health`. Default: none, as in a simulation. */
  readonly exposedListeners?: readonly string[] | undefined;
  /** Returns the certificates in use. Not set if there is no TLS. */
  readonly certificates?: (() => readonly CertificateInUse[]) | undefined;
  /** Returns what a listener presents and trusts, or undefined if it has no TLS. Other brokers ask before they renew their certificates. */
  readonly listenerCertificates?: ((listener: string) => ListenerCertificates | undefined) | undefined;
  readonly log: Logger;
  /** Where the audit log goes. Closed with the broker. Default: `log`. */
  readonly auditOutput?: AuditOutput | undefined;
  /** Sets the log level. Called at startup and when flotilla.log.level changes. If not set, the logger keeps its own level. */
  readonly setLogLevel?: ((level: LogLevel) => void) | undefined;
  /** Called with the number of this broker's replicas when it may have grown, before the new ones are opened. */
  readonly replicasAssigned?: ((count: number) => void) | undefined;
  /** Replaces the Raft core's factory. See RaftHostOptions.makeCore. */
  readonly makeCore?: MakeCore | undefined;
  /** Ends the process when storage is lost, an invariant is broken, or the directory cannot be used. Called at most once. */
  readonly fatal: (error: Error) => void;
}

/** What a client of the SDK needs to call the cluster with this broker's own rights. */
export interface OwnPlatform extends Pick<BrokerOptions, 'environment' | 'compression' | 'crc32c' | 'cryptography'> {
  readonly connect: Connect;
  readonly maxDecompressedBytes: number;
}

/** Opens the listeners, and serves the gRPC service and the other protocols on them. */
export type Serve = (options: {
  readonly listeners: BrokerConfig['listeners'];
  readonly service: RpcService;
  readonly logins: Logins;
  readonly quotas: Pick<Quotas, 'admit'>;
  /** Asks the other brokers what they trust, before changed certificate files are put into use. */
  readonly askPeers: AskPeersForTrust;
  readonly log: Logger;
}) => Promise<BoundListeners> | BoundListeners;

export interface BoundListeners {
  /** The bound `host:port` of each listener, by name. */
  readonly addresses: ReadonlyMap<string, string>;
  /** The number of open connections across all listeners. */
  readonly connections: number;
  /** Returns how much of each connection limit the clients use. Not set if there are no limits, as in a simulation. */
  usage?(): readonly ConnectionUsage[];
  refusals?(): readonly ConnectionRefusals[];
  close(deadlineMs: number): Promise<void>;
}
