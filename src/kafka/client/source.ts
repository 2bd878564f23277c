/** Implements a cluster link's access to its source cluster, using Kafka's protocol. */
import type { ItemOutcome, LinkSource, OpenSource, SourceSetting } from '../../features/links/mirrors/source.ts';
import { describeConfigs } from '../api/describe-configs.ts';
import { linkCall } from '../api/link-call.ts';
import { listTransactions } from '../api/list-transactions.ts';
import { NO_ERROR } from '../errors.ts';
import { ResourceType } from '../settings.ts';
import { readAcls, readQuotaEntities, readUsers } from './access.ts';
import { SourceCluster } from './cluster.ts';
import type { Connection } from './connection.ts';
import { itemError, missingError } from './errors.ts';
import { BrokerFetcher } from './fetcher.ts';
import { readGroupOffsets, readGroups } from './groups.ts';
import { openLogins } from './logins.ts';
import type { SourcePlatform } from './platform.ts';
import { SourceSettings } from './settings.ts';
import { readShareStarts } from './share-groups.ts';
import { openTls } from './tls.ts';
import { parseSettings, readEpochEnds, readMetadata, readOffsets, readTopicConfigs } from './topics.ts';

const OPEN_STATES = ['Ongoing', 'PrepareCommit', 'PrepareAbort'];

/** Returns the function with which a broker opens a link's source. Opening checks the settings and their files, but does not connect. */
export function sourceOpener(platform: SourcePlatform): OpenSource {
  return async (link, given) => {
    const settings = new SourceSettings(given, platform);
    const { bootstrap, requestTimeoutMs, setupTimeoutMs } = settings;
    const dial = settings.hasTls ? await openTls(settings, platform) : platform.dial;
    const prepareLogin = settings.hasSasl ? await openLogins(link, settings, platform) : undefined;
    const { environment } = platform;
    const clientId = `flotilla-link-${link}`;
    const cluster = new SourceCluster({ bootstrap, requestTimeoutMs, setupTimeoutMs, environment, dial, prepareLogin, clientId });
    return createSource(cluster, settings.value('max.partition.fetch.bytes') as number);
  };
}

function createSource(cluster: SourceCluster, maxPartitionBytes: number): LinkSource {
  return {
    metadata: (signal) => readMetadata(cluster, signal),
    rotateBroker: () => cluster.markMetadataStale(),
    openFetcher: (broker) => new BrokerFetcher(cluster, broker, maxPartitionBytes),
    offsets: (...given) => readOffsets(cluster, ...given),
    epochEnds: (...given) => readEpochEnds(cluster, ...given),
    topicConfigs: (...given) => readTopicConfigs(cluster, ...given),
    acls: (signal) => readAcls(cluster, signal),
    users: (signal) => readUsers(cluster, signal),
    quotaEntities: (signal) => readQuotaEntities(cluster, signal),
    brokerConfigs: (signal) => readBrokerConfigs(cluster, signal),
    transactionProducers: (signal) => readTransactionProducers(cluster, signal),
    groups: (signal) => readGroups(cluster, signal),
    groupOffsets: (...given) => readGroupOffsets(cluster, ...given),
    shareStarts: (...given) => readShareStarts(cluster, ...given),
    call: async (broker, request, signal) =>
      broker === undefined
        ? cluster.anyBroker(signal, (connection) => callFlotilla(connection, request, signal))
        : callFlotilla(await cluster.broker(broker, signal), request, signal),
    close: () => cluster.close(),
  };
}

async function callFlotilla(connection: Connection, call: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
  if (!connection.isFlotilla) throw connection.error('is not a Flotilla.');
  const response = await connection.send(linkCall, { call }, signal);
  connection.check("the link's call", response);
  return response.answer;
}

/** Returns the settings of the first broker. Only a broker itself can describe them. */
async function readBrokerConfigs(cluster: SourceCluster, signal: AbortSignal): Promise<ItemOutcome<readonly SourceSetting[]>> {
  const [broker = -1] = cluster.brokers;
  const connection = await cluster.broker(broker, signal);
  const resources = [{ resourceType: ResourceType.broker, resourceName: String(broker), configurationKeys: null }];
  const [result] = (await connection.send(describeConfigs, { resources, includeSynonyms: false }, signal)).results;
  const what = `the settings of broker ${broker}`;
  if (result === undefined) return missingError(what);
  return result.errorCode === NO_ERROR ? parseSettings(result) : itemError(`to give ${what}`, result);
}

/** Returns the ids of the producers whose open transactions the brokers list. A broker before Kafka 3.0 lists none. */
async function readTransactionProducers(cluster: SourceCluster, signal: AbortSignal): Promise<number[]> {
  const lists = cluster.brokers.map(async (broker) => {
    const connection = await cluster.broker(broker, signal);
    if (connection.versionOf(listTransactions) === undefined) return [];
    const response = await connection.send(listTransactions, { stateFilters: OPEN_STATES, producerIdFilters: [] }, signal);
    connection.check('to list its transactions', response);
    return response.transactionStates.map(({ producerId }) => producerId);
  });
  return (await Promise.all(lists)).flat();
}
