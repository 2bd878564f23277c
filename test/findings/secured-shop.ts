/** examples/sql/shop on a cluster with logins. Alice sets it up, Bob is in her team, and the operator is a super user. */
import { join } from 'node:path';
import { expect } from 'vitest';
import { aclsOf } from '../../src/cli/access/acl-words.ts';
import { CLUSTER_SECRET, initialUsers } from '../broker/access/secured-broker.ts';
import { PostgresqlServer } from '../connectors/postgresql-server.ts';
import { startWebCluster } from '../http/web-cluster.ts';
import { freePorts, TemporaryDirectory } from '../processes.ts';
import { OpenSearchServer } from '../sql/example/opensearch-server.ts';
import { createShop, SHOP, variablesOf } from '../sql/example/shop.ts';
import { Running } from '../worker/processes.ts';

export const PASSWORD = 'a password for all';

/** The team has no right on the cluster. */
const TEAM_RESOURCES = ['topic:shop*', 'topic:sales', 'group:shop*', 'group:connect-shop*', 'connector:shop*', 'secret:env:SHOP_*'];

async function startCluster() {
  const users = await initialUsers({ operator: PASSWORD, worker: PASSWORD });
  return startWebCluster({
    settings: ([open, secured]) => [
      `listeners=PLAINTEXT://127.0.0.1:${open},SASL_PLAINTEXT://127.0.0.1:${secured}`,
      'sasl.enabled.mechanisms=SCRAM-SHA-256',
      'authorizer.class.name=StandardAuthorizer',
      'super.users=User:ANONYMOUS;User:operator;User:worker',
      'transaction.state.log.num.partitions=1',
      CLUSTER_SECRET,
      users,
    ],
  });
}

export async function startSecuredShop() {
  await using opened = new AsyncDisposableStack();
  const port = await freePorts(3);
  const search = opened.use(new OpenSearchServer(port + 1));
  const database = opened.use(await PostgresqlServer.start());
  const { client, secondUrls } = opened.use(await startCluster());
  const directory = opened.use(new TemporaryDirectory());
  const url = secondUrls[0]!;
  for (const user of ['alice', 'bob', 'carol']) await client.admin.users.set(user, PASSWORD);
  for (const user of ['alice', 'bob']) await client.admin.acls.create(aclsOf({ user, operations: 'all', resources: TEAM_RESOURCES }));

  const loginOf = (user: string) => ({ FLOTILLA_BOOTSTRAP: new URL(url).host, FLOTILLA_USER: user, FLOTILLA_PASSWORD: PASSWORD });
  const workers: Running[] = [];
  opened.defer(async () => void (await workers.at(-1)?.end('SIGKILL')));
  const startWorker = () => {
    const keys = [`--set=listeners=http://127.0.0.1:${port}`, `--set=flotilla.sql.state.dir=${directory.join('state')}`];
    const worker = new Running(['worker', ...keys], { env: { ...variablesOf(database, search), ...loginOf('worker') } });
    workers.push(worker);
    return worker.ready();
  };
  const runAs = async (user: string, ...args: string[]) => {
    const command = new Running(args, { env: loginOf(user) });
    expect(await command.exitCode, command.said).toBe(0);
  };
  await Promise.all([startWorker(), createShop(database), search.ready()]);
  await runAs('alice', 'sql', '--file', join(SHOP, 'pipeline.sql'));
  return Object.assign(opened.move(), { url, client, database, search, workers, startWorker, runAs });
}
