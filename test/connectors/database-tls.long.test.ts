/** Without a mode, a connection to a database on another host needs a certificate that it can verify. The servers are on this machine. */
import { readKeys } from 'flotilla/connect';
import { expect, test } from 'vitest';
import { openConnection } from '../../connectors/jdbc/database.ts';
import { CONNECTION } from '../../connectors/jdbc/settings.ts';
import { SETTINGS as MYSQL } from '../../connectors/mysql/config.ts';
import { Connection as MysqlConnection } from '../../connectors/mysql/connection.ts';
import { SETTINGS as POSTGRESQL } from '../../connectors/postgresql/config.ts';
import { Connection as PostgresqlConnection } from '../../connectors/postgresql/connection.ts';
import { testCertificates } from '../security/certificates.ts';
import { mockContext } from './mock-context.ts';
import { LOGIN, startMysql } from './mysql/server.ts';
import { PostgresqlServer } from './postgresql-server.ts';

type Given = Record<string, string>;
const HOST = 'db.example';

/** Returns the error of a connection, or the empty text. */
const outcomeOf = (opening: Promise<{ close(): void }>) =>
  opening.then(
    (connection) => `${connection.close() ?? ''}`,
    (error: Error) => error.message,
  );
const jdbc = (url: string, user: string, password: string) => {
  const { config } = readKeys(CONNECTION, { 'connection.url': url, 'connection.user': user, 'connection.password': password });
  return outcomeOf(openConnection(mockContext(config), 'primary'));
};

test('PostgreSQL', async () => {
  await using server = await PostgresqlServer.start();
  const { port, user, password } = server;
  const both = (host: string, parameters: Given = {}) => {
    const given = { hostname: host, port: `${port}`, user, password, dbname: 'postgres', ...parameters };
    const keys = Object.fromEntries(Object.entries(given).map(([key, value]) => [`database.${key}`, value]));
    const { config } = readKeys(POSTGRESQL, { ...keys, 'topic.prefix': 'db' });
    const url = `jdbc:postgresql://${host}:${port}/postgres?${new URLSearchParams(parameters)}`;
    return Promise.all([outcomeOf(PostgresqlConnection.open(mockContext(config))), jdbc(url, user, password)]);
  };
  const refused = (reason: RegExp) => [expect.stringMatching(reason), expect.stringMatching(reason)];
  expect(await both('localhost')).toEqual(['', '']);
  expect(await both(HOST)).toEqual(refused(/does not support SSL.*sslmode to require/));
  expect(await both(HOST, { sslmode: 'disable' })).toEqual(['', '']);

  const { authority, ca } = await testCertificates();
  const { cert, key } = await authority.issue('CN=database', { hosts: [HOST] });
  await server.restart({ ssl: 'on', ssl_cert_file: server.writeFile('cert', cert), ssl_key_file: server.writeFile('key', key) });
  const sslrootcert = server.writeFile('ca', ca);
  expect(await both(HOST)).toEqual(refused(/certificate.*sslrootcert/));
  expect(await both(HOST, { sslrootcert })).toEqual(['', '']);
  expect(await both('other.example', { sslrootcert })).toEqual(refused(/does not match/));
  expect(await both(HOST, { sslmode: 'require' })).toEqual(['', '']);
});

test('MySQL, whose own certificate is self-signed', async () => {
  await using opened = new AsyncDisposableStack();
  const { port } = await startMysql(opened, 'MySQL');
  const { user, password } = LOGIN;
  const both = (host: string, mode?: string) => {
    const login = { 'database.hostname': host, 'database.port': `${port}`, 'database.user': user, 'database.password': password };
    const { config } = readKeys(MYSQL, { ...login, 'topic.prefix': 'db', ...(mode && { 'database.ssl.mode': mode }) });
    const url = `jdbc:mysql://${host}:${port}/?${mode ? `sslMode=${mode}` : ''}`;
    return Promise.all([outcomeOf(MysqlConnection.open(mockContext(config))), jdbc(url, user, password)]);
  };
  expect(await both('127.0.0.1')).toEqual(['', '']);
  expect(await both(HOST)).toEqual([expect.stringMatching(/certificate.*truststore/), expect.stringMatching(/certificate.*serverSslCert/)]);
  expect(await both(HOST, 'required')).toEqual(['', '']);
});
