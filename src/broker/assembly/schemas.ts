/** This broker's schema registry. It is loaded on first use. */
import { FlotillaError } from '../../base/errors.ts';
import type { BrokerId } from '../../base/ids.ts';
import { SCHEMAS_TOPIC } from '../../base/internal-topics.ts';
import type { SchemaRegistry } from '../../registry/types.ts';
import { SchemaIds } from '../coordinators/schemas/ids.ts';
import { LocalLeader, type SchemasLeader } from '../coordinators/schemas/leader.ts';
import { TopicLog } from '../coordinators/schemas/log.ts';
import { RecordChecks } from '../coordinators/schemas/record-checks.ts';
import { TopicSubjects } from '../coordinators/schemas/topic-subjects.ts';
import { CoordinatorTopic, imageOfTopic } from '../coordinators/topic.ts';
import type { AssemblyContext } from './context.ts';
import type { HostedPartitions } from './partitions.ts';
import type { LifecyclePart } from './parts.ts';
import type { Quorum } from './quorum.ts';

const REPLICAS = 3;

/** A broker's schema registry, the operations that it serves as the leader of `_schemas`, and the validation of records against schemas. */
export interface SchemaComponents extends LifecyclePart {
  readonly registry: () => Promise<SchemaRegistry>;
  /** Like `registry`, but it also works on a broker that does not serve the registry's API. */
  readonly internalRegistry: () => Promise<SchemaRegistry>;
  readonly leader: SchemasLeader;
  readonly checks: RecordChecks;
}

export function assembleSchemas(assemblyContext: AssemblyContext, hosted: HostedPartitions, quorum: Quorum): SchemaComponents {
  const { options, metadata, cluster } = assemblyContext;
  const { config, environment, compression, crc32c, cryptography, log: logger } = options;
  const { partitions } = hosted.broker;
  const topic = createSchemasTopic(assemblyContext, hosted, quorum);
  const leader = new LocalLeader(partitions, environment);
  const leaderAt = (broker: BrokerId) => (broker === config.nodeId ? leader : hosted.others.schemasLeader(broker));
  const md5 = (bytes: Uint8Array) => cryptography.hash('md5', bytes);
  const open = async (ignoresOtherPartitions: boolean): Promise<SchemaRegistry> => {
    const { Registry } = await import('../../registry/registry.ts');
    const log = new TopicLog({ metadata, environment, compression, crc32c, partitions, topic, leaderAt, ignoresOtherPartitions });
    return new Registry({ log, ids, environment, logger, clusterId: cluster.clusterId, md5, worker: options.schemaWorker });
  };
  let opened: Promise<SchemaRegistry> | undefined;
  let loaded: SchemaRegistry | undefined;
  const { controller } = quorum;
  const ids = new SchemaIds({ controller, metadata, environment, log: logger, openReader: () => open(true), loaded: () => loaded });
  hosted.broker.late.schemaIds.bind(ids);
  const registry = async () => {
    if (!config.http.hasRegistry)
      throw new FlotillaError('UNSUPPORTED_VERSION', 'The schema registry is off on this broker. Set flotilla.schema.registry=on.');
    opened ??= open(false);
    loaded = await opened;
    return loaded;
  };
  const subjects = new TopicSubjects(registry, environment);
  const checks = new RecordChecks({ environment, compression, crc32c, subjects, worker: options.schemaWorker });
  hosted.broker.late.recordChecks.bind(checks);
  const stop = async () => void (await Promise.all([topic.stop(), options.schemaWorker?.close()]));
  const internalRegistry = () => (config.http.hasRegistry ? registry() : open(true));
  return { registry, internalRegistry, leader, checks, start: () => topic.start(), stop };
}

function createSchemasTopic(
  { options, metadata, dynamic }: AssemblyContext,
  { broker }: HostedPartitions,
  { controller }: Quorum,
): CoordinatorTopic {
  const { config, environment, log } = options;
  const leadsFirstPartition = () => {
    const topicId = imageOfTopic(metadata.image, SCHEMAS_TOPIC)?.topicId;
    return config.http.hasRegistry && topicId !== undefined && broker.partitions.get(topicId, 0)?.isLeader === true;
  };
  return new CoordinatorTopic(
    {
      name: SCHEMAS_TOPIC,
      coordinated: 'schemas',
      size: () => ({ partitions: 1, replicas: REPLICAS }),
      // The topic gets its own max.message.bytes, because the default may be too small for the longest schema.
      configs: new Map([
        ['cleanup.policy', 'compact'],
        ['max.message.bytes', String(Math.min(8 * 1024 * 1024, config.topicDefaults.largestBatchBytes))],
      ]),
    },
    {
      controller,
      metadata,
      environment,
      log,
      leadsFirstPartition,
      voters: config.voters.map(({ brokerId }) => brokerId),
      requestTimeoutMs: () => dynamic.now.requestTimeoutMs,
    },
  );
}
