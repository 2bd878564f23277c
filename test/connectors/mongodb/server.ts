import { MongoClient } from 'mongodb';
import { afterAll, beforeAll } from 'vitest';
import { freePorts, until } from '../../processes.ts';
import { WRONG_PASSWORD } from '../faults.ts';
import { ServerProcess } from '../server-process.ts';
import { startMongod } from './mongod.ts';

export const PASSWORD = 'test-password';

/** Unlike root, this user is held up by a block on writes, and cannot read the replica set's id. */
export const PLAIN_LOGIN = `plain:${PASSWORD}`;

export const uriOf = (port: number, login = `root:${PASSWORD}`) => `mongodb://${login}@127.0.0.1:${port}/?directConnection=true`;

/** Runs a real replica set of one member, with logins, for the tests of a file. */
export function withMongodb() {
  const server = new ServerProcess();
  let port: number;
  let client: MongoClient;
  let names = 0;
  beforeAll(async () => {
    port = await freePorts(1);
    await startMongod(server, port, '--replSet', 'rs', '--oplogSize', '200', '--keyFile', server.writeFile('key', 'testkeyofthemembers'));
    await using first = new MongoClient(`mongodb://127.0.0.1:${port}/?directConnection=true`);
    const admin = first.db('admin');
    await admin.command({ replSetInitiate: { _id: 'rs', members: [{ _id: 0, host: `127.0.0.1:${port}` }] } });
    await until(async () => (await admin.command({ hello: 1 }))['isWritablePrimary']);
    await admin.command({ createUser: 'root', pwd: PASSWORD, roles: ['root'] });
    client = await new MongoClient(uriOf(port)).connect();
    await client.db('admin').command({ createUser: 'plain', pwd: PASSWORD, roles: ['readWriteAnyDatabase'] });
  });
  afterAll(async () => {
    await client?.close();
    await server[Symbol.asyncDispose]();
  });
  const wrongLogin = {
    config: (through: number) => ({ 'connection.uri': uriOf(through, `root:${WRONG_PASSWORD}`) }),
    key: 'connection.uri',
  };
  return { port: () => port, client: () => client, newDatabase: () => client.db(`db${++names}`), place: 'MongoDB at', wrongLogin };
}
