/** What a broker asks of the others: what only a partition's leader knows or can do, and what a broker alone knows of itself. */
import type { FlotillaError } from '../../base/errors.ts';
import type { BrokerId, ReplicaId } from '../../base/ids.ts';
import type { OpenTransaction } from '../../coordinator/transaction/participant.ts';
import type { PartitionRecovery } from '../../metadata/image.ts';
import type { SettingType } from '../config/setting-type.ts';
import type { ConfigSource } from '../config/sources.ts';
import type { SegmentSize } from '../upkeep/topic-retention.ts';
import type { Allowance } from './call.ts';
import type { CarriedLoad } from './carried-load.ts';
import type { BrokerContext } from './context.ts';

/**
 * Whoever is asked answers or refuses, and asks nobody else.
 * Errors: those that it answers with, BROKER_NOT_AVAILABLE (it is not registered), NETWORK_EXCEPTION, REQUEST_TIMED_OUT, ABORTED.
 */
export interface OtherBrokers {
  /** By partition number: in full where that broker leads. */
  describeTopic(
    broker: BrokerId,
    topic: { readonly name: string; readonly includeSegments: boolean },
    allowance: Allowance,
  ): Promise<readonly PartitionDescription[]>;
  /** Resolves with where the log starts then. */
  deleteRecords(
    broker: BrokerId,
    records: { readonly topic: string; readonly partition: number; readonly beforeOffset: number },
    allowance: Allowance,
  ): Promise<number>;
  transferLeadership(
    broker: BrokerId,
    transfer: { readonly topic: string; readonly partition: number; readonly to: BrokerId },
    allowance: Allowance,
  ): Promise<void>;
  /** That broker's own settings. */
  describeConfigs(broker: BrokerId, allowance: Allowance): Promise<readonly DescribedSetting[]>;
  /** Up to where the replica's log has been clean for long enough (docs/adr/0007). 0: the broker has another replica now, or none that is whole. */
  settledTo(
    broker: BrokerId,
    replica: { readonly topic: string; readonly partition: number; readonly replicaId: ReplicaId },
    allowance: Allowance,
  ): Promise<number>;
}

/** What an operation has that may take another broker. */
export interface ClusterContext {
  readonly broker: BrokerContext;
  readonly others: OtherBrokers;
}

export interface PartitionDescription {
  readonly partition: number;
  /** Undefined: nobody is known to lead. */
  readonly leader: BrokerId | undefined;
  readonly leaderEpoch: number;
  /** The preferred leader first. */
  readonly replicas: readonly BrokerId[];
  readonly recoveries: readonly Pick<PartitionRecovery, 'groupGeneration' | 'brokerId' | 'endOffset' | 'atMs'>[];
  /** Undefined: its leader did not tell, and {@link error} says why. */
  readonly log: LedLog | undefined;
  /** Beside a log: its segments could not all be read. */
  readonly error: FlotillaError | undefined;
}

/** What a partition's leader knows of its log. */
export interface LedLog {
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  /** The oldest ones, oldest first. */
  readonly openTransactions: readonly OpenTransaction[];
  readonly sizeBytes: number;
  readonly inSync: readonly number[];
  /** Undefined: a broker of an older release leads. */
  readonly load: CarriedLoad | undefined;
  /** Those asked for. */
  readonly segments: readonly SegmentSize[];
}

/** A setting with where its value comes from. */
export interface DescribedSetting {
  readonly key: string;
  /** As it was written. Undefined: there is none. */
  readonly value: string | undefined;
  /** Undefined: one that this release does not know. */
  readonly source: ConfigSource | 'topic' | undefined;
  /** Of a topic that does not set it: the broker's setting that counts. */
  readonly sourceKey: string | undefined;
  /** It can change while brokers run. */
  readonly dynamic: boolean;
  readonly doc: string;
  /** Why it is not obeyed. */
  readonly problem: string | undefined;
  /** One of Kafka's settings that changes nothing here, whatever its value: why. */
  readonly noEffect: string | undefined;
  readonly type: SettingType;
  /** As Kafka's clients parse it: in bytes and milliseconds, without units. Undefined: there is none. */
  readonly plainValue: string | undefined;
  /** Nobody is to be shown its value. */
  readonly sensitive: boolean;
  /** Wherever it has a value, what counts first. */
  readonly synonyms: readonly SettingSynonym[];
}

/** One place where a setting has a value: of a topic's, also under the names that it has among those of brokers. */
export interface SettingSynonym extends Pick<DescribedSetting, 'key' | 'plainValue'> {
  readonly source: NonNullable<DescribedSetting['source']>;
}
