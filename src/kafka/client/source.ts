/** Implements a cluster link's access to its source cluster, using Kafka's protocol. */
import type { LinkSource, OpenSource } from '../../features/links/mirrors/source.ts';
import { linkCall } from '../api/link-call.ts';
import { readAcls, readQuotaEntities, readUsers } from './access.ts';
import { readBrokerConfigs, readTransactionProducers } from './brokers.ts';
import { SourceCluster } from './cluster.ts';
import type { Connection } from './connection.ts';
import { BrokerFetcher } from './fetcher.ts';
import { readGroupOffsets, readGroups } from './groups.ts';
import { openLogins } from './logins.ts';
import type { SourcePlatform } from './platform.ts';
import { SourceSettings } from './settings.ts';
import { readShareStarts } from './share-groups.ts';
import { openTls } from './tls.ts';
import { readEpochEnds, readMetadata, readOffsets, readTopicConfigs } from './topics.ts';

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
