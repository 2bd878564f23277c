/** Settings of topics, brokers and the cluster: what they are, and where that comes from. */
import { type DescribeConfigsRequest, type DescribeConfigsResponse, ConfigSource as WireSource } from '../../gen/flotilla/v1/admin_pb.ts';

/** Whose settings. */
export type ConfigOwner = { readonly topic: string } | { readonly brokerId: number } | 'cluster';

/** Each comes over those before it. */
export const configSources = ['default', 'file', 'environment', 'command line', 'cluster', 'broker', 'topic'] as const;
export type DescribedConfigSource = (typeof configSources)[number];

export interface DescribedConfig {
  readonly key: string;
  /** As it was written; undefined: there is none. */
  readonly value: string | undefined;
  readonly source: DescribedConfigSource;
  /** Of a topic's: the broker's setting that it is from. */
  readonly sourceKey: string | undefined;
  /** It may be set while brokers run, and is obeyed at once. Else it stands in the broker's file, and takes a restart. */
  readonly dynamic: boolean;
  readonly doc: string;
  /** Something is set that the broker can't obey with its own file: what, and why. */
  readonly problem: string | undefined;
  /** One of Kafka's settings that changes nothing here, whatever its value: why. */
  readonly noEffect?: string | undefined;
}

export interface ConfigDescription {
  /** In the order of the tables. */
  readonly configs: readonly DescribedConfig[];
  /** Of a topic: the broker whose own settings it inherits in this answer; others may have other files. */
  readonly brokerId: number | undefined;
}

export interface TopicConfigChange {
  /** Kafka's topic configuration keys. */
  readonly set?: Readonly<{ [key: string]: string }> | undefined;
  /** Back to the brokers' defaults; one that is not set is no error. */
  readonly remove?: readonly string[] | undefined;
  /** Checks everything, changes nothing. Default: false. */
  readonly validateOnly?: boolean | undefined;
}

export interface BrokerConfigChange {
  /** Kafka's broker configuration keys, and Flotilla's own; see docs/operations.md for those that may be set while brokers run. */
  readonly set?: Readonly<{ [key: string]: string }> | undefined;
  /** Back to what comes below: the cluster's, the broker's file, the default. One that is not set is no error. */
  readonly remove?: readonly string[] | undefined;
  /** Checks everything, changes nothing. Default: false. */
  readonly validateOnly?: boolean | undefined;
}

export function readConfigs({ configs, brokerId }: DescribeConfigsResponse): ConfigDescription {
  return {
    configs: configs.map(({ key, value, source, sourceKey, dynamic, doc, problem, noEffect }) => ({
      key,
      value,
      // A source that only a newer release knows is no default.
      source: configSources[source - WireSource.DEFAULT] ?? 'topic',
      sourceKey: sourceKey === '' ? undefined : sourceKey,
      dynamic,
      doc,
      problem: problem === '' ? undefined : problem,
      noEffect: noEffect === '' ? undefined : noEffect,
    })),
    brokerId: brokerId === 0 ? undefined : brokerId,
  };
}

export function ownerToWire(owner: ConfigOwner): DescribeConfigsRequest['of'] {
  if (owner === 'cluster') return { case: 'cluster', value: true };
  return 'topic' in owner ? { case: 'topic', value: owner.topic } : { case: 'brokerId', value: owner.brokerId };
}
