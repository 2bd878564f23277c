/** A worker checks the login of a call again for as long as the call lasts. The connection is a mock. */
import { expect, it, vi } from 'vitest';
import { abortable } from '../../../src/base/abort.ts';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { Exchange } from '../../../src/http-server/exchange.ts';
import { RunningSql } from '../../../src/worker/sql/running.ts';
import { ORDERS, type Site, sleep, withSite } from './site.ts';

const RECHECK_MS = 30_000;
const REFUSED = new FlotillaError('SASL_AUTHENTICATION_FAILED', 'The password is wrong.');

/** The body of `/inserts-stream` never comes. */
function serve({ parts }: Site, path: string, body: object = {}) {
  const ending = new AbortController();
  const caller = { principal: 'User:ANONYMOUS', host: '10.0.0.9' };
  const call = { status: 0, text: '', isOver: false, identify: vi.fn(async () => caller) };
  const exchange: Partial<Exchange> = {
    method: 'POST',
    path,
    search: '',
    signal: ending.signal,
    request: { headers: {} } as Exchange['request'],
    abort: (reason) => ending.abort(reason),
    release() {},
    text: async () => JSON.stringify(body),
    async *chunks(signal) {
      yield await abortable(new Promise<Buffer>(() => {}), signal);
    },
    send: (status, _, text) => void Object.assign(call, { status, text }),
    async stream(status, _, chunks) {
      call.status = status;
      for await (const chunk of chunks) call.text += chunk;
    },
  };
  const sql: RunningSql = Reflect.construct(RunningSql, [parts]);
  void sql.serve(exchange as Exchange, caller, call.identify, undefined).then(() => (call.isOver = true));
  return call;
}

it.each([
  ['a push query', '/query-stream', { sql: 'SELECT * FROM orders EMIT CHANGES;' }, 200],
  ['a script that waits', '/ksql', { ksql: 'ASSERT TOPIC later TIMEOUT 1 HOUR; DROP STREAM orders;' }, 401],
  ['inserts that have not begun', '/inserts-stream', {}, 401],
])('ends %s when its login is refused, and not when the cluster cannot say', async (_, path, body, status) => {
  await withSite(async (site) => {
    await site.ksql(ORDERS);
    const call = serve(site, path, body);
    await sleep(RECHECK_MS + 100);
    call.identify.mockRejectedValue(new FlotillaError('BROKER_NOT_AVAILABLE', 'No broker answers.'));
    await sleep(RECHECK_MS);
    expect([call.identify.mock.calls.length, call.isOver]).toEqual([2, false]);
    call.identify.mockRejectedValue(REFUSED);
    await sleep(RECHECK_MS);
    expect(call).toMatchObject({ status, isOver: true, text: expect.stringContaining(REFUSED.message) });
    await sleep(RECHECK_MS);
    expect([call.identify.mock.calls.length, site.parts.engine.metrics.open.push]).toEqual([3, 0]);
  });
});
