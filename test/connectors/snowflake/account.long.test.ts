/** This test runs against the mock. With `SNOWFLAKE_TEST_CONFIG`, it runs against your own account. */
import { createHash, createPrivateKey, createPublicKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { SignJWT } from 'jose';
import { expect, it, onTestFinished } from 'vitest';
import { snowflakeSink } from '../../../connectors/snowflake/index.ts';
import { originOf } from '../../../connectors/snowflake/settings.ts';
import { startConnect } from '../kit.ts';
import { SnowflakeMock } from './mock.ts';

const file = process.env['SNOWFLAKE_TEST_CONFIG'];

async function openAccount() {
  const mock = file ? undefined : await SnowflakeMock.start();
  onTestFinished(() => mock?.[Symbol.asyncDispose]());
  const login: Record<string, string> = mock?.configAt() ?? JSON.parse(readFileSync(file ?? '', 'utf8'));
  const [url = '', user, database, schema] = ['url', 'user', 'database', 'schema'].map((name) => login[`snowflake.${name}.name`]);
  const key = createPrivateKey(login['snowflake.private.key'] ?? '');
  const sub = `${new URL(originOf(url) ?? '').hostname.split('.')[0]}.${user}`.toUpperCase();
  const fingerprint = createHash('sha256')
    .update(createPublicKey(key).export({ format: 'der', type: 'spki' }))
    .digest('base64');
  const claims = new SignJWT({ sub, iss: `${sub}.SHA256:${fingerprint}` }).setIssuedAt().setExpirationTime('30m');
  const authorization = `Bearer ${await claims.setProtectedHeader({ alg: 'RS256' }).sign(key)}`;
  const headers = { authorization, 'content-type': 'application/json', 'x-snowflake-authorization-token-type': 'KEYPAIR_JWT' };
  const name = `FLOTILLA_TEST_${Date.now()}`;
  const run = async (verb: string) => {
    const body = JSON.stringify({ statement: `${verb} ${`"${database}"."${schema}"."${name}"`.toUpperCase()}` });
    return JSON.parse(await (await fetch(`${originOf(url)}/api/v2/statements`, { method: 'POST', headers, body })).text());
  };
  onTestFinished(() => run('DROP TABLE IF EXISTS'));
  return { login, name, run };
}

it('each record is in the table once, after a crash and after the offsets are reset', async () => {
  const { login, name, run } = await openAccount();
  const { connect, send, done, setState } = await startConnect({
    plugins: [snowflakeSink],
    ...(file && { allowedHosts: ['*.snowflakecomputing.com'] }),
  });
  const add = (first: number) =>
    send(
      't',
      Array.from({ length: 100 }, (_, at) => `{"id":${first + at},"name":"Zoë"}`),
    );
  await add(0);
  const own = { 'snowflake.topic2table.map': `t:${name}`, 'value.converter.schemas.enable': false };
  await connect.create('c', { 'connector.class': 'snowflake-sink', topics: 't', ...login, ...own });
  await done({ records: 100 }, '3m');
  await add(100);
  await connect.crash();
  await setState('STOPPED');
  await connect.ask((all, call) => all.alterOffsets('c', undefined, call));
  await add(200);
  await setState('RUNNING');
  await connect.cluster.until(async () => expect(await connect.offsets('c')).toMatchObject([{ offset: { kafka_offset: 300 } }]), '3m');
  const ids = (await run('SELECT id FROM')).data.map(Number).sort((a: number, b: number) => a - b);
  expect(ids).toEqual(Array.from({ length: 300 }, (_, at) => at));
});
