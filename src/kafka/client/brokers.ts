/** Reads what the source's brokers know about themselves: their settings, and the transactions that they coordinate. */
import type { ItemOutcome, SourceSetting } from '../../features/links/mirrors/source.ts';
import { describeConfigs } from '../api/describe-configs.ts';
import { listTransactions } from '../api/list-transactions.ts';
import { NO_ERROR } from '../errors.ts';
import { ResourceType } from '../settings.ts';
import type { SourceCluster } from './cluster.ts';
import { itemError, missingError } from './errors.ts';
import { parseSettings } from './topics.ts';

const OPEN_STATES = ['Ongoing', 'PrepareCommit', 'PrepareAbort'];

/** Returns the settings of the first broker. Only a broker itself can describe them. */
export async function readBrokerConfigs(cluster: SourceCluster, signal: AbortSignal): Promise<ItemOutcome<readonly SourceSetting[]>> {
  const [broker = -1] = cluster.brokers;
  const connection = await cluster.broker(broker, signal);
  const resources = [{ resourceType: ResourceType.broker, resourceName: String(broker), configurationKeys: null }];
  const [result] = (await connection.send(describeConfigs, { resources, includeSynonyms: false }, signal)).results;
  const what = `the settings of broker ${broker}`;
  if (result === undefined) return missingError(what);
  return result.errorCode === NO_ERROR ? parseSettings(result) : itemError(`to give ${what}`, result);
}

/** Returns the ids of the producers whose open transactions the brokers list. A broker before Kafka 3.0 lists none. */
export async function readTransactionProducers(cluster: SourceCluster, signal: AbortSignal): Promise<number[]> {
  const lists = cluster.brokers.map(async (broker) => {
    const connection = await cluster.broker(broker, signal);
    if (connection.versionOf(listTransactions) === undefined) return [];
    const response = await connection.send(listTransactions, { stateFilters: OPEN_STATES, producerIdFilters: [] }, signal);
    connection.check('to list its transactions', response);
    return response.transactionStates.map(({ producerId }) => producerId);
  });
  return (await Promise.all(lists)).flat();
}
