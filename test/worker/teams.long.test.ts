/** Two teams on a real worker with a narrow login: real files and links, the shipped connectors, the command line and SQL. */
import { readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { connect } from 'flotilla';
import { expect, test } from 'vitest';
import type { DevLogin } from '../../src/cli/dev/security.ts';
import { rulesOf, WORKERS_RIGHTS } from '../connect/secured.ts';
import { freePorts, TemporaryDirectory } from '../processes.ts';
import { writeFiles } from './parts.ts';
import { Running } from './processes.ts';

test('a team gets neither the secrets nor the files of another, until an administrator hands them over', async () => {
  using directory = new TemporaryDirectory();
  const cwd = realpathSync(directory.path);
  const port = await freePorts(2);
  writeFiles(cwd, { 'files/a/in.txt': 'line\n', 'files/keys/a': 'encoding=utf-8\n' });
  symlinkSync('a', directory.join('files/link'));
  await using dev = new Running(['dev', '--secure', '--json', '--brokers=1', `--port=${port}`, '--data=data'], { cwd });
  const { ca, password } = JSON.parse(await dev.says(/^(\{"ready".*)\n/m)) as DevLogin;
  const bootstrap = `127.0.0.1:${port}`;
  await using root = await connect({ bootstrap, tls: { ca: readFileSync(ca, 'utf8') }, sasl: { username: 'admin', password } });
  for (const user of ['worker', 'alice', 'bob']) await root.admin.users.set(user, password);
  await root.admin.acls.create(rulesOf(...WORKERS_RIGHTS, 'alice all connector:a topic:t', 'bob all connector:B topic:t'));
  const launch = (user: string, ...argv: string[]) =>
    new Running([...argv, `--bootstrap=${bootstrap}`, `--ca=${ca}`, `--user=${user}`], { cwd, env: { FLOTILLA_PASSWORD: password } });
  const keys = ['listeners=https://127.0.0.1:0', 'listeners.https.ssl.keystore.location=data/dev-security/broker-1/keystore.pem'];
  await using worker = launch('worker', 'worker', '--set=flotilla.connect.file.roots=files', ...keys.map((each) => `--set=${each}`));
  const url = `--url=${await worker.ready()}`;
  const run = async (user: string, ...argv: string[]) => {
    const command = launch(user, ...argv);
    await command.exitCode;
    return command.said;
  };
  const create = (user: string, config: object) => {
    writeFiles(cwd, { 'config.json': JSON.stringify(config) });
    return run(user, 'connect', 'create', 'config.json', url);
  };
  const follow = (refusal: string) => run('admin', ...(/`flotilla (acl add [^`]+)`/.exec(refusal)?.[1] ?? expect.fail(refusal)).split(' '));

  const hers = {
    name: 'a',
    'connector.class': 'FileStreamSource',
    topic: 't',
    file: 'a/in.txt',
    'file.encoding': `\${file:keys/a:encoding}`,
  };
  await follow(await create('alice', hers));
  expect(await create('alice', hers)).toContain('Created connector a.');

  const statement = "CREATE SOURCE CONNECTOR b WITH ('connector.class'='FileStreamSource', 'topic'='t', 'file'='link/in.txt');";
  expect(await run('bob', 'sql', '-e', statement, url)).toContain(`User:bob read path:${cwd}/files/a/in.txt`);
  const folder = { name: 'B', 'connector.class': 'folder-source', topic: 't', 'input.path': 'keys' };
  expect(await create('bob', folder)).toContain(`User:bob read path:${cwd}/files/keys`);
  const database = `jdbc:postgresql://127.0.0.1:${port + 1}/db?sslmode=require&sslkey=link/in.txt`;
  const jdbc = { name: 'B', 'connector.class': 'JdbcSink', topics: 't', 'connection.url': database, 'connection.user': 'bob' };
  expect(await create('bob', jdbc)).toContain(`User:bob read path:${cwd}/files/a/in.txt`);

  await root.admin.createTopic({ name: 'closed', partitions: 1 });
  const mirror = {
    name: 'B',
    'connector.class': 'MirrorSource',
    topics: 'closed',
    'source.cluster.alias': 'own',
    'source.cluster.bootstrap.servers': bootstrap,
    'source.cluster.security.protocol': 'SASL_SSL',
    'source.cluster.ssl.truststore.certificates': readFileSync(ca, 'utf8'),
    'source.cluster.sasl.mechanism': 'SCRAM-SHA-256',
    'source.cluster.sasl.jaas.config': `ScramLoginModule required username="bob" password="${password}";`,
  };
  expect(await create('bob', mirror)).toContain('shows this user no topic that matches');

  await root.admin.users.remove('alice');
  await worker.says(/flotilla connect set-owner a USER/);
  await follow(await run('admin', 'connect', 'set-owner', 'a', 'bob', url));
  expect(await run('admin', 'connect', 'set-owner', 'a', 'bob', url)).toContain('running');
  expect(await run('admin', 'connect', 'grants', url)).toMatch(
    /User:bob +a +read +path:\S+ +unclaimed\nUser:bob +a +read +secret:\S+ +acl/,
  );
}, 300_000);
