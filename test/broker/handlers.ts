import { crc32 } from '../../src/base/crc32.ts';
import { silentLogger } from '../../src/base/environment.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import type { TopicId } from '../../src/base/ids.ts';
import { Audit } from '../../src/broker/access/authorization/audit.ts';
import { BrokerAuthorizer } from '../../src/broker/access/authorization/broker-authorizer.ts';
import { Logins } from '../../src/broker/access/logins/logins.ts';
import { Quotas } from '../../src/broker/access/quotas/quotas.ts';
import { loadConfig } from '../../src/broker/config/config.ts';
import type { BrokerContext } from '../../src/broker/operations/context.ts';
import type { FeatureHooks } from '../../src/broker/operations/feature-hooks.ts';
import { ProduceLoad } from '../../src/broker/operations/fetch/catch-up-reads.ts';
import { FetchLoad } from '../../src/broker/operations/fetch/fetch-load.ts';
import { RequestCounts } from '../../src/broker/operations/health/request-counts.ts';
import { createLateModules } from '../../src/broker/operations/late-modules.ts';
import { Admission } from '../../src/broker/operations/produce/admission.ts';
import { BatchValidator } from '../../src/broker/operations/produce/batch-validator.ts';
import type { AssignedReplicas } from '../../src/broker/partition/assigned-replicas.ts';
import { HotKeys } from '../../src/broker/partition/hot-keys.ts';
import type { Partition } from '../../src/broker/partition/partition.ts';
import type { Partitions } from '../../src/broker/partition/partitions.ts';
import { ClientMetrics } from '../../src/broker/telemetry/client-metrics.ts';
import { SteadyClock } from '../../src/broker/time/steady-clock.ts';
import { MetadataStore } from '../../src/metadata/view.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { nodeCryptography } from '../../src/platform/cryptography.ts';
import { inlineCompute } from '../../src/record/cleaning.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import type { CallContext, RpcStream, StreamHandler, StreamReceiver } from '../../src/rpc/types.ts';
import { topicId } from './fake-replica.ts';
import type { ManualEnvironment } from './manual-environment.ts';

export const call: CallContext = { listener: 'PLAINTEXT', headers: {}, peer: 'test', signal: new AbortController().signal };

/** Returns a context for handlers, with partitions 0, 1, … of the topic `orders`. */
export function contextOf(
  partitions: readonly Partition[],
  environment: ManualEnvironment,
  set: readonly string[] = [],
): BrokerContext & { fatals: Error[] } {
  const fatals: Error[] = [];
  const find = (id: TopicId, partition: number): Partition => {
    if (id !== topicId) throw new FlotillaError('UNKNOWN_TOPIC_ID', 'unknown');
    const found = partitions[partition];
    if (found === undefined) throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', 'unknown');
    return found;
  };
  const topicIdOf = (name: string): TopicId => {
    if (name !== 'orders') throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `There is no topic ${name}.`);
    return topicId;
  };
  const config = loadConfig({ set: ['node.id=1', ...set] });
  const metadata = new MetadataStore();
  const codecs = { compression: new CompressionTable([]), crc32c };
  const audit = new Audit({ config, environment, log: silentLogger });
  const late = createLateModules();
  // This broker has no findings, and a mock of features that are not in use. A test that needs another module binds it.
  for (const name of ['findings', 'lossDetector'] as const) late[name].bind(undefined);
  const unused: Partial<FeatureHooks> = {
    tiersOf: () => undefined,
    checkAclDeletion() {},
    queuesWithoutOwner: () => [],
    storeReport: () => undefined,
    linkProblems: () => [],
  };
  late.features.bind(unused as FeatureHooks);
  late.recordChecks.bind({ refusalOf: async () => undefined });
  return {
    config,
    fileConfig: config,
    late,
    remote: undefined,
    coordinators: {} as BrokerContext['coordinators'],
    partitions: { find, topicIdOf } as unknown as Partitions,
    assignedReplicas: { opening: () => undefined } as unknown as AssignedReplicas,
    metadata,
    authorizer: new BrokerAuthorizer({ security: config.security, metadata, environment, audit }),
    audit,
    environment,
    quotas: new Quotas(metadata, environment),
    transactions: { enlist: () => Promise.reject(new FlotillaError('COORDINATOR_NOT_AVAILABLE', 'There is no coordinator here.')) },
    steadyClock: new SteadyClock(environment),
    validator: new BatchValidator({ environment, ...codecs, compute: inlineCompute(codecs), recordChecks: late.recordChecks }),
    admission: new Admission({
      environment,
      limits: () => config.connections,
      isDiskBehind: () => false,
      smallWriters: { areActive: false, wrote() {} },
    }),
    produceLoad: new ProduceLoad(),
    fetchLoad: new FetchLoad(),
    requests: new RequestCounts(),
    clientMetrics: new ClientMetrics({ metadata, environment, ...codecs, crc32, config: () => config.clientMetrics }),
    partialRetention: () => 'never' as const,
    autoCreated: new Map(),
    hotKeys: new HotKeys({ environment, compression: new CompressionTable([]), enabled: true }),
    compression: new CompressionTable([]),
    crc32,
    crc32c,
    log: silentLogger,
    fatal: (error) => fatals.push(error),
    fatals,
  };
}

/** Returns the logins of a broker that has this context and serves clients. */
export function loginsOf({ config, environment, audit, metadata }: BrokerContext): Logins {
  const logins = new Logins({ security: config.security, environment, audit, cryptography: nodeCryptography });
  logins.follow(metadata);
  return logins;
}

/** One stream to a handler. It records the responses. */
export class TestStream<I, O> implements RpcStream<O> {
  readonly sent: O[] = [];
  /** For each message, a callback that tells the handler that the bytes have been sent. */
  readonly tellSent: ((() => void) | undefined)[] = [];
  readonly receiver: StreamReceiver<I>;
  writable = true;
  ended = false;
  isPaused = false;

  constructor([, handler]: [string, StreamHandler]) {
    this.receiver = (handler.open as unknown as (responder: RpcStream<O>, context: CallContext) => StreamReceiver<I>)(this, call);
  }

  send(message: O, sent?: () => void): boolean {
    this.sent.push(message);
    this.tellSent.push(sent);
    return this.writable;
  }

  end(): void {
    this.ended = true;
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
  }

  cancel(): void {
    this.ended = true;
  }
}
