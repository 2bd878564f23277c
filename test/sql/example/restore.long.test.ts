/** examples/sql/shop loses all its disks, and is restored by the steps in docs/operations/restore.md. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFailed, test } from 'vitest';
import { root } from '../../../scripts/repository.ts';
import { PostgresqlServer } from '../../connectors/postgresql-server.ts';
import { DevCluster } from '../../dev-cluster.ts';
import { freePorts, TemporaryDirectory } from '../../processes.ts';
import { Running, statusOf } from '../../worker/processes.ts';
import { OpenSearchServer } from './opensearch-server.ts';
import { createShop, expectSameSales, FEW_COORDINATORS, SHOP, SLOWLY, startTraffic, variablesOf } from './shop.ts';

const MANUAL = readFileSync(join(root, 'docs/operations/restore.md'), 'utf8');
const [, CAPTURE_STEPS = 'false'] = /## Change capture.*?```\n(.*?)```/s.exec(MANUAL) ?? [];

test('the index equals what PostgreSQL computes, after all disks were lost and the cluster was restored', async () => {
  await using opened = new AsyncDisposableStack();
  const port = await freePorts(3);
  const search = opened.use(new OpenSearchServer(port + 1));
  const database = opened.use(await PostgresqlServer.start());
  const directory = opened.use(new TemporaryDirectory());
  const bucket = opened.use(new TemporaryDirectory());
  const store = pathToFileURL(bucket.path).href;
  const env = { ...variablesOf(database, search), FLOTILLA_BOOTSTRAP: '' };
  const startCluster = async () => {
    const args = [
      `--set=flotilla.remote.storage.url=${store}`,
      '--set=flotilla.remote.storage.encryption.keys=none',
      '--set=flotilla.backup.interval.ms=1h',
    ];
    const cluster = await DevCluster.start({ quiet: true, env: FEW_COORDINATORS, args });
    env.FLOTILLA_BOOTSTRAP = cluster.bootstrap;
    return cluster;
  };
  const startWorker = () => {
    const worker = new Running(['worker', `--set=listeners=http://127.0.0.1:${port}`, `--set=flotilla.sql.state.dir=${directory.path}`], {
      env,
    });
    onTestFailed(() => console.log(worker.said));
    return opened.use(worker);
  };
  const flotilla = async (...args: string[]) => {
    const command = new Running(args, { env });
    expect(await command.exitCode, command.said).toBe(0);
    return command.said;
  };

  {
    await using old = await startCluster();
    const worker = startWorker();
    await Promise.all([worker.ready(), createShop(database), search.ready()]);
    await flotilla('sql', '--file', join(SHOP, 'pipeline.sql'));
    await expectSameSales(database, search);
    {
      await using _traffic = startTraffic(database);
      await flotilla('backup', 'create');
    }
    // The backup has rows that are deleted, and the index has a city that the backup lacks.
    await database.query('DELETE FROM customers WHERE city = (SELECT min(city) FROM customers)');
    const [now] = await database.query<{ lsn: string }>('SELECT pg_current_wal_lsn() AS lsn');
    await database.query("UPDATE customers SET city = 'Atlantis' WHERE city = (SELECT max(city) FROM customers)");
    await expectSameSales(database, search);
    const passed = () => database.query(`SELECT 1 FROM pg_replication_slots WHERE confirmed_flush_lsn >= '${now?.lsn}'`);
    await expect.poll(passed, SLOWLY).toHaveLength(1);
    await Promise.all([worker.end('SIGKILL'), ...[1, 2, 3].map((broker) => old.end(broker, 'SIGKILL'))]);
  }
  await database.query("DELETE FROM customers WHERE city = 'Atlantis'");

  const cluster = opened.use(await startCluster());
  // A worker that starts too early leaves its topics behind.
  const early = startWorker();
  await early.ready();
  await flotilla('sql', '--execute', 'SHOW QUERIES;');
  await early.end('SIGTERM');
  expect(await flotilla('cluster', 'restore', '--from', store)).toContain('flotilla connect resume shop-changes');
  const url = await startWorker().ready();
  for (const name of ['shop-changes', 'shop-search'])
    expect(await statusOf(url, name)).toMatchObject({ connector: { state: 'STOPPED' }, tasks: [] });

  const naive = new Running(['connect', 'resume', 'shop-changes'], { env });
  await naive.exitCode;
  const failed = { tasks: [{ state: 'FAILED', trace: expect.stringMatching(/restored from a backup/) }] };
  await expect.poll(() => statusOf(url, 'shop-changes'), SLOWLY).toMatchObject(failed);
  {
    await using _traffic = startTraffic(database);
    const script = CAPTURE_STEPS.replaceAll('npx flotilla', `"${process.execPath}" "${join(root, 'src/cli/main.ts')}"`);
    await promisify(execFile)('bash', ['-eo', 'pipefail', '-c', script], { env: { ...process.env, ...env } });
  }
  await expectSameSales(database, search);
  expect(existsSync(join(cluster.directory, 'worker.log')), '`flotilla dev` has started a worker').toBe(false);
});
