/** All that a broker does not make itself: what is impure, or belongs to a transport. */
import type { Compute } from '../../base/compute.ts';
import type { Cryptography } from '../../base/cryptography.ts';
import type { AuditOutput, Disk, Environment, Logger, LogLevel, StateStore } from '../../base/environment.ts';
import type { BrokerId } from '../../base/ids.ts';
import type { TokenRules, TokenVerifier } from '../../base/token-verifier.ts';
import type { MakeCore, PeerIdentity, PeerTransport } from '../../raft/types.ts';
import type { CompressionTable } from '../../record/compression.ts';
import type { Crc32c } from '../../record/types.ts';
import type { Connect, Dial, RpcService, StreamHandler } from '../../rpc/types.ts';
import type { CertificateInUse } from '../access/certificate.ts';
import type { Logins } from '../access/logins/logins.ts';
import type { Quotas } from '../access/quotas/quotas.ts';
import type { BrokerConfig } from '../config/config.ts';
import type { ServedOperations } from '../operations/served.ts';

/** A transport between brokers, and what this broker serves for it. */
export interface ServedTransport extends PeerTransport {
  handlers(): [string, StreamHandler][];
  /** Where a broker that has an open stream to this one says that it is; undefined: none has, or does not say. */
  callerAddress(brokerId: BrokerId): string | undefined;
  /** Bytes that wait for the connections to other brokers. */
  readonly pendingBytes: number;
}

export interface BrokerOptions {
  readonly config: BrokerConfig;
  readonly environment: Environment;
  readonly disk: Disk;
  readonly openStateStore: (path: string) => Promise<StateStore>;
  readonly connect: Dial;
  /** For Raft's lanes, where they have connections of another kind. Default: `connect`. */
  readonly connectLane?: Dial | undefined;
  readonly createTransport: (options: {
    readonly identity: PeerIdentity;
    readonly connect: Connect;
    readonly environment: Environment;
    readonly log: Logger;
  }) => ServedTransport;
  readonly serve: Serve;
  /** IEEE, for files and state machines. */
  readonly crc32: (bytes: Uint8Array, seed?: number) => number;
  readonly crc32c: Crc32c;
  /** To look into batches: nothing that is produced or fetched needs it. */
  readonly compression: CompressionTable;
  /** For compaction. Closed with the broker. */
  readonly compute: Compute;
  /** For logins. Closed with the broker. */
  readonly cryptography: Cryptography & { close?(): Promise<void> };
  /** Needed where a listener takes OAUTHBEARER. Called at the first token. */
  readonly openTokenVerifier?: ((rules: TokenRules) => Promise<TokenVerifier>) | undefined;
  /** For `cluster health`: listeners that other machines can reach, and that lack TLS or a login. Absent: none, as in a simulation. */
  readonly exposedListeners?: readonly string[] | undefined;
  /** The certificates that are in use now. Absent: there is no TLS. */
  readonly certificates?: (() => readonly CertificateInUse[]) | undefined;
  readonly log: Logger;
  /** Closed with the broker. Default: `log`. */
  readonly auditOutput?: AuditOutput | undefined;
  /** What is logged from now on: called at the start, and when flotilla.log.level changes. Default: the log decides. */
  readonly setLogLevel?: ((level: LogLevel) => void) | undefined;
  /** See RaftHostOptions.makeCore. */
  readonly makeCore?: MakeCore | undefined;
  /** Ends the process: storage is lost, an invariant is broken, or the directory can't be used. Called at most once. */
  readonly fatal: (error: Error) => void;
}

export type Serve = (options: {
  readonly listeners: BrokerConfig['listeners'];
  readonly service: RpcService;
  readonly logins: Logins;
  readonly quotas: Pick<Quotas, 'admit'>;
  /** For protocols that are not gRPC. Resolves once this broker serves clients. */
  readonly operations: Promise<ServedOperations>;
  readonly log: Logger;
}) => Promise<Served> | Served;

export interface Served {
  /** `host:port` in effect, by listener name. */
  readonly addresses: ReadonlyMap<string, string>;
  /** Open now, over all listeners. */
  readonly connections: number;
  close(deadlineMs: number): Promise<void>;
}
