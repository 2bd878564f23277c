import { expect, test } from 'vitest';
import { until } from '../processes.ts';
import { Cluster } from './cluster.ts';

// The proxy asks Linux who opened a connection.
test.runIf(process.platform === 'linux')('a backup that knows an address of its original is found out', async () => {
  await using cluster = await Cluster.start({ brokers: 1 });
  const [broker] = await cluster.backup({ 'controller.quorum.bootstrap.servers': [cluster.bootstrap] });
  broker?.start();
  await until(() => cluster.crashes.length > 0);
  expect(cluster.crashes).toEqual(['a broker of the backup connected to broker 1']);
});
