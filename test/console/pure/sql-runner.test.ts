import { expect, onTestFinished, test, vi } from 'vitest';
import { Runner } from '../../../src/console/sql/runner.ts';
import { splitScript } from '../../../src/sql/syntax/parser.ts';

test('a query names the last change, so that a worker that is behind does not answer from the old catalog', async () => {
  const queries: unknown[] = [];
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.stubGlobal('location', new URL('http://console.invalid/console/'));
  vi.stubGlobal('fetch', async ({ pathname }: URL, { body }: { body: string }) => {
    if (pathname === '/ksql') return Response.json([{ '@type': 'currentStatus', commandSequenceNumber: 7 }]);
    queries.push(JSON.parse(body));
    return new Response('');
  });
  const script = 'DROP TABLE t; SELECT * FROM t WHERE k = 1;';
  await new Runner().run(script, splitScript(script));
  expect(queries).toMatchObject([{ commandSequenceNumber: 7 }]);
});
