/** Queries between instances: who is answered, and who is believed. The HTTP between them is a mock. */
import { expect, test } from 'vitest';
import { nodeCryptography } from '../../src/platform/cryptography.ts';
import type { Query } from '../../src/streams/query/answer.ts';
import { type Fetch, QueryWire } from '../../src/streams/query/wire.ts';

const query: Query = { type: 'get', store: 'counts', partition: 0, id: '\xff\0é' };
const { signal } = new AbortController();
type Sent = { status: number; headers: Record<string, string>; body: string };

function pair({ skewMs = 0, alter = (sent: Sent) => sent } = {}) {
  const asked: Query[] = [];
  const clockAt = (ms: number) => ({ wallMs: () => ms, monotonicMs: () => 0 });
  const fetch: Fetch = async (_, { headers }) => {
    const sent: Sent = { status: 0, headers: {}, body: '' };
    const response = {
      writeHead: (status: number, own: object) => Object.assign(sent, { status, headers: own }),
      end: (body: string) => Object.assign(sent, { body }),
    };
    await server.serve({ headers }, response, async (each) => [[asked.push(each) > 0 && each.type === 'get' ? each.id : '', 'row']]);
    const { status, headers: answered, body } = alter(sent);
    return { status, headers: new Headers(answered), text: async () => body };
  };
  const [server, client] = [0, skewMs].map((ms) => new QueryWire(nodeCryptography, clockAt(ms), fetch)) as [QueryWire, QueryWire];
  return { asked, ask: (key = server.key, sent = query) => client.ask('http://other', key, sent, signal), client };
}

test('only a caller with the key of the instance is answered', async () => {
  const { ask, asked, client } = pair();
  expect(await ask()).toEqual([['\xff\0é', 'row']]);
  await expect(ask(client.key)).rejects.toThrow('answered 403');
  expect(asked).toEqual([query]);
});

test('an old request is refused', async () => {
  const { ask, asked } = pair({ skewMs: -300_001 });
  await expect(ask()).rejects.toThrow('clocks of the two instances differ');
  expect(asked).toEqual([]);
});

test('a changed response, or that of an earlier request, is not believed', async () => {
  await expect(pair({ alter: (sent) => ({ ...sent, body: '[]' }) }).ask()).rejects.toThrow('without a signature');
  const responses: Sent[] = [];
  const { ask } = pair({ alter: (sent) => (responses.push(sent) > 0 ? responses[0]! : sent) });
  await ask();
  await expect(ask()).rejects.toThrow('without a signature');
});

test('a key that fits in no header is refused at once', async () => {
  await expect(pair().ask(undefined, { ...query, id: 'k'.repeat(8_000) } as Query)).rejects.toMatchObject({ code: 'INVALID_REQUEST' });
});
