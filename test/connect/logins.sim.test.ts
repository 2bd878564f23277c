/** A task whose secret changes while it runs. */
import { ConnectorError, defineSink, LoginError, OutageError, type Value } from 'flotilla/connect';
import { expect, it } from 'vitest';
import { start } from './scene.ts';

const FILE = 'file:login:token';

/** Starts a sink that has written the record 1, and whose mock of a server then wants another token. */
async function startRefused(Refusal: new (message: string) => Error, token = `\${${FILE}}`) {
  const server = { token: 'first-token', refusals: 0, written: [] as Value[] };
  const provided: Record<string, string> = { [FILE]: server.token };
  const guarded = defineSink({
    name: 'guarded',
    doc: 'Needs a token.',
    config: { token: { type: 'password', doc: 'The token.' } },
    write: (records, { config, retry }) =>
      retry(async () => {
        if (config.token.reveal() === server.token) return void server.written.push(...records.map(({ value }) => value));
        server.refusals++;
        throw new Refusal(`Neither first-token nor ${config.token.reveal()} is valid.`);
      }),
  });
  const scene = await start({ plugins: [guarded], provided });
  await scene.send(['1']);
  await scene.connect.create('out', { 'connector.class': 'guarded', topics: 'rows', token });
  await scene.cluster.until(() => server.written.length === 1);
  server.token = 'second-token';
  const goesOn = async () => {
    await scene.cluster.until(async () => expect(await scene.task('out')).toMatchObject({ state: 'RUNNING', records: 2 }), '3m');
    expect(await scene.task('out')).not.toHaveProperty('waiting');
    expect(server.written).toEqual([1, 2]);
  };
  return { ...scene, server, provided, goesOn };
}

it.each([LoginError, ConnectorError, Error])('goes on after a $name if its file has the next token', async (Refusal) => {
  const { server, provided, send, goesOn } = await startRefused(Refusal);
  provided[FILE] = server.token;
  await send(['2']);
  await goesOn();
});

it.each([LoginError, OutageError])('waits after a $name, also while its file is missing', async (Refusal) => {
  const { cluster, server, provided, send, task, goesOn } = await startRefused(Refusal);
  delete provided[FILE];
  await send(['2']);
  await cluster.clock.advance('90s');
  expect(await task('out')).toMatchObject({ state: 'RUNNING', waiting: expect.stringContaining('is valid') });
  provided[FILE] = server.token;
  await goesOn();
});

it('goes on if the server gets the token after the file', async () => {
  const { cluster, server, provided, send, goesOn } = await startRefused(LoginError);
  provided[FILE] = 'third-token';
  await send(['2']);
  await cluster.until(() => server.refusals === 2);
  server.token = 'third-token';
  await goesOn();
});

it('fails after few tries if no valid token comes, and hides the old and the new one', async () => {
  const { connect, server, provided, send } = await startRefused(LoginError);
  provided[FILE] = 'wrong-token';
  await send(['2']);
  expect(await connect.failure('out', '3m')).toBe('Neither [hidden] nor [hidden] is valid.');
  expect(server.refusals).toBe(3);
});

it('fails at the first refusal if it has no placeholder', async () => {
  const { connect, server, send } = await startRefused(LoginError, 'first-token');
  await send(['2']);
  await connect.failure('out');
  expect(server.refusals).toBe(1);
});
