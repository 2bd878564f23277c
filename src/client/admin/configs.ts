/** The settings of topics, brokers and the cluster, with their values and sources. */
import { type DescribeConfigsRequest, type DescribeConfigsResponse, ConfigSource as WireSource } from '../../gen/flotilla/v1/admin_pb.ts';

/** The topic, broker or cluster that settings belong to. */
export type ConfigOwner = { readonly topic: string } | { readonly brokerId: number } | 'cluster';

/** The sources of a setting's value. Each overrides the ones listed before it. */
export const configSources = ['default', 'file', 'environment', 'command line', 'cluster', 'broker', 'topic'] as const;
/** Where the value of a setting comes from. */
export type DescribedConfigSource = (typeof configSources)[number];

export interface DescribedConfig {
  readonly key: string;
  /** The value as it was written, or undefined if there is none. */
  readonly value: string | undefined;
  readonly source: DescribedConfigSource;
  /** The broker setting that a topic setting inherits its value from. */
  readonly sourceKey: string | undefined;
  /** True if the setting can be changed while brokers run. Otherwise it belongs in the broker's file, and a change needs a restart. */
  readonly dynamic: boolean;
  readonly doc: string;
  /**
   * Set if the broker ignores a configured value because it conflicts with the broker's own file. The text names the value and the reason.
   */
  readonly problem: string | undefined;
  /** If this is a Kafka setting that has no effect in Flotilla, the reason. */
  readonly noEffect?: string | undefined;
}

export interface ConfigDescription {
  /** The settings, in the order in which the broker defines them. */
  readonly configs: readonly DescribedConfig[];
  /** For a topic, the broker whose settings the topic inherits in this response. Other brokers may have different files. */
  readonly brokerId: number | undefined;
  /** For a topic, the bytes of the largest batch that this broker can store, whatever `max.message.bytes` says. */
  readonly largestBatchBytes?: number | undefined;
}

export interface TopicConfigChange {
  /** Kafka's topic configuration keys. */
  readonly set?: Readonly<{ [key: string]: string }> | undefined;
  /** Keys to reset to the brokers' defaults. Removing a key that is not set is not an error. */
  readonly remove?: readonly string[] | undefined;
  /** Validates the change without applying it. Default: false. */
  readonly validateOnly?: boolean | undefined;
}

export interface BrokerConfigChange {
  /** Kafka's broker configuration keys, and Flotilla's own. docs/reference/broker-keys.md says which can change while brokers run. */
  readonly set?: Readonly<{ [key: string]: string }> | undefined;
  /** Keys to remove. The next source then applies: the cluster, the broker's file or the default. A key that is not set is not an error. */
  readonly remove?: readonly string[] | undefined;
  /** Validates the change without applying it. Default: false. */
  readonly validateOnly?: boolean | undefined;
}

export function readConfigs({ configs, brokerId, largestBatchBytes }: DescribeConfigsResponse): ConfigDescription {
  return {
    configs: configs.map(({ key, value, source, sourceKey, dynamic, doc, problem, noEffect }) => ({
      key,
      value,
      // Report a source that this SDK does not know, from a newer release, as `topic`. Calling it `default` would hide that somebody set
      // it.
      source: configSources[source - WireSource.DEFAULT] ?? 'topic',
      sourceKey: sourceKey === '' ? undefined : sourceKey,
      dynamic,
      doc,
      problem: problem === '' ? undefined : problem,
      noEffect: noEffect === '' ? undefined : noEffect,
    })),
    brokerId: brokerId === 0 ? undefined : brokerId,
    largestBatchBytes: largestBatchBytes === 0 ? undefined : largestBatchBytes,
  };
}

export function ownerToWire(owner: ConfigOwner): DescribeConfigsRequest['of'] {
  if (owner === 'cluster') return { case: 'cluster', value: true };
  return 'topic' in owner ? { case: 'topic', value: owner.topic } : { case: 'brokerId', value: owner.brokerId };
}
