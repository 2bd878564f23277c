/** Runs examples/sql/shop with real processes: PostgreSQL, three brokers, two workers and OpenSearch. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFailed, test } from 'vitest';
import { PostgresqlServer } from '../../connectors/postgresql-server.ts';
import { DevCluster } from '../../dev-cluster.ts';
import { freePorts, TemporaryDirectory } from '../../processes.ts';
import { SEED } from '../../seeds.ts';
import { Running, statusOf } from '../../worker/processes.ts';
import { OpenSearchServer } from './opensearch-server.ts';
import { createShop, expectSameSales, FEW_COORDINATORS, SALES, type Sales, SHOP, SLOWLY, startTraffic, variablesOf } from './shop.ts';

test('the index equals what PostgreSQL computes, after a worker and a broker were killed', async () => {
  await using opened = new AsyncDisposableStack();
  const port = await freePorts(4);
  const search = opened.use(new OpenSearchServer(port + 2));
  const database = opened.use(await PostgresqlServer.start());
  const cluster = opened.use(await DevCluster.start({ quiet: true, env: FEW_COORDINATORS }));
  const directory = opened.use(new TemporaryDirectory());
  const env = { ...variablesOf(database, search), FLOTILLA_BOOTSTRAP: cluster.bootstrap };
  const workers = [0, 1].map((at) => {
    const keys = [
      `listeners=http://127.0.0.1:${port + at}`,
      `flotilla.sql.state.dir=${directory.join(`${at}`)}`,
      'session.timeout.ms=3000',
    ];
    return opened.use(new Running(['worker', ...keys.map((key) => `--set=${key}`)], { env }));
  });
  onTestFailed(() => console.log(workers.map(({ said }) => said).join('\n')));
  const [urls] = await Promise.all([Promise.all(workers.map((worker) => worker.ready())), createShop(database), search.ready()]);

  const sql = async (...args: string[]) => {
    const shell = new Running(['sql', ...args], { env });
    expect(await shell.exitCode, shell.said).toBe(0);
    return shell.said;
  };
  const indexed = () => search.documents<Sales>('sales');
  /** Waits until the index counts clearly more orders than PostgreSQL does now, so that changes from after this call have arrived. */
  const expectFlow = async () => {
    const count = (rows: readonly Sales[]) => rows.reduce((sum, { orders }) => sum + orders, 0);
    const now = count(await database.query<Sales>(SALES));
    await expect.poll(async () => count(Object.values(await indexed())), SLOWLY).toBeGreaterThan(now + 10);
  };

  await sql('--file', join(SHOP, 'pipeline.sql'));
  await expectSameSales(database, search);
  {
    await using _traffic = startTraffic(database);
    await sql('--file', join(SHOP, 'pipeline.sql'));
    await expectFlow();
    const holder = (await statusOf(urls[0]!, 'shop-changes')).tasks?.[0]?.worker_id;
    const victim = workers[urls.indexOf(`http://${holder}`)]!;
    // The worker that reads PostgreSQL must have tasks of the query too.
    await expect.poll(() => victim.said, SLOWLY).toContain('"streams.task-started"');
    await victim.end('SIGKILL');
    await cluster.end(1 + (SEED % 3), 'SIGKILL');
    await expectFlow();
  }
  // The document of a city without orders must go.
  await database.query('DELETE FROM customers WHERE city = (SELECT min(city) FROM customers)');
  await expectSameSales(database, search);
  expect(existsSync(join(cluster.directory, 'worker.log')), '`flotilla dev` has started a third worker').toBe(false);
});
