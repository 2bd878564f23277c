/** A client that reads another cluster with Kafka's protocol. `System.kafka` opens it. It is the same client that links use. */
import type { Clock, Scheduler } from '../../base/environment.ts';
import type { KafkaFetch } from '../../client/index.ts';

/** A broker's host name or IP address, and its port. */
export interface KafkaHost {
  readonly name: string;
  readonly port: number;
}

export interface KafkaOptions {
  /** The brokers to ask first. They and all others must be hosts that the worker's operator allows. */
  readonly bootstrap: readonly KafkaHost[];
  readonly clientId: string;
  /** PEM text, as from `tlsOf`. An empty object means TLS with Node's certificate authorities. Default: no TLS. */
  readonly tls?: { readonly ca?: string; readonly cert?: string; readonly key?: string; readonly passphrase?: string } | undefined;
  /** Default: no SASL. */
  readonly login?: KafkaLogin | undefined;
  /** What precedes Kafka's keys, such as `sasl.mechanism`, in the connector's configuration. Errors use it to name the key to correct. */
  readonly keyPrefix: string;
  /** Closes the client when it fires. Default: the context's signal. */
  readonly signal?: AbortSignal | undefined;
  /** The clock for timeouts. Default: the worker's. */
  readonly timers?: (Pick<Clock, 'monotonicMs'> & Pick<Scheduler, 'after'>) | undefined;
}

export type KafkaLogin =
  | { readonly mechanism: 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512'; readonly username: string; readonly password: string }
  | {
      readonly mechanism: 'OAUTHBEARER';
      /** Called for each login to a broker, including the one that renews a session. */
      token(broker: KafkaHost): Promise<string>;
      /** The SASL extensions of KIP-342, by name. */
      readonly extensions: Readonly<Record<string, string>>;
    };

/** The error for one topic, partition or group. `code` is its name, such as TOPIC_AUTHORIZATION_FAILED, or else UNKNOWN_SERVER_ERROR. */
export type KafkaItemError = Error & { readonly code: string; readonly retriable: boolean };

export interface KafkaTopic {
  readonly name: string;
  /** A UUID with hyphens. Undefined before Kafka 2.8. */
  readonly id: string | undefined;
  /** The topic's partitions, indexed by partition number. `leader` is a broker's id, or -1 if there is no leader. */
  readonly partitions: readonly { readonly leader: number; readonly leaderEpoch: number }[];
}

export interface KafkaPartition {
  readonly topic: string;
  readonly partition: number;
  /** The leader's epoch from the metadata. A broker refuses the request if it has another. */
  readonly leaderEpoch: number;
}

/** The record batches of one partition. Pass them to `decodeKafkaFetch`. */
export interface KafkaRecords extends Omit<KafkaFetch, 'from'> {
  /** The partition's last stable offset, at which the records of committed transactions end. */
  readonly stableOffset: number;
}

export interface KafkaGroupOffsets {
  readonly group: string;
  readonly offsets: readonly { readonly topic: string; readonly partition: number; readonly offset: number }[];
}

/**
 * Call {@link metadata} first, because it tells the client the brokers' addresses. A call that takes a list returns one result for each
 * item, in the same order.
 *
 * Every call throws OutageError if a broker is down or does not answer within 30 s, LoginError if it refuses the login, and ConnectorError
 * if the configuration is wrong.
 */
export interface KafkaClient {
  /** Returns the topics that the user may see, without the internal ones. */
  metadata(): Promise<{ readonly clusterId: string; readonly topics: readonly KafkaTopic[] }>;
  /** Returns the settings that each topic overrides, or those that it has from its brokers. Default: `own`. */
  topicConfigs(topics: readonly string[], which?: 'own' | 'inherited'): Promise<(Readonly<Record<string, string>> | KafkaItemError)[]>;
  /**
   * Fetches committed records from their leader, and waits up to 500 ms for them. The result is undefined for a partition that the broker
   * leaves out, as it does when it throttles. Keep at most one fetch in flight at each broker.
   */
  fetch(broker: number, positions: readonly (KafkaPartition & { readonly offset: number })[]): Promise<KafkaFetchResult[]>;
  /** Returns the first offset of each partition, or the end of its committed records. */
  offsets(broker: number, partitions: readonly KafkaPartition[], which: 'start' | 'stable'): Promise<(number | KafkaItemError)[]>;
  /** Returns the offset at which `epoch` ends in the leader's log. It is -1 if the log lacks the epoch, and undefined before Kafka 2.3. */
  epochEnds(broker: number, epochs: readonly (KafkaPartition & { readonly epoch: number })[]): Promise<KafkaEpochEnd[]>;
  /** Yields the committed offsets of the chosen groups. It skips the groups of a broker that is down, and those that it may not read. */
  groupOffsets(isChosen: (group: string) => boolean): AsyncIterable<KafkaGroupOffsets>;
  close(): void;
}

/** The result of a fetch for one partition: its records, an error, or undefined if the broker left the partition out. */
export type KafkaFetchResult = KafkaRecords | KafkaItemError | undefined;
/** The offset at which a leader epoch ends (-1 if the log lacks the epoch), an error, or undefined for a broker before Kafka 2.3. */
export type KafkaEpochEnd = number | KafkaItemError | undefined;
