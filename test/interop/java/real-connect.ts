/** The settings of a worker of Kafka Connect in distributed mode. */

export const CONNECT_DISTRIBUTED = 'org.apache.kafka.connect.cli.ConnectDistributed';

/** Returns lines for `worker.properties`, without the converters. */
export function connectSettings(bootstrap: string, url: string, replicas: number): string[] {
  return [
    ...[`bootstrap.servers=${bootstrap}`, 'group.id=oracle', `listeners=${url}`, 'plugin.discovery=service_load'],
    ...['config', 'offset', 'status'].flatMap((each) => [
      `${each}.storage.topic=${each}`,
      `${each}.storage.replication.factor=${replicas}`,
    ]),
    ...['offset.storage.partitions=1', 'status.storage.partitions=1'],
  ];
}
