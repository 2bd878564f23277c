/** The call that compares a source table with its copies. Kafka Connect has no such call. */
import type { JsonObject } from '../../base/json/tree.ts';
import { linkSignals } from '../../base/linked-signals.ts';
import { pause } from '../../base/pause.ts';
import type { VerifyLine, VerifyProgress } from '../../contracts/connect-verify.ts';
import type { RunVerification } from '../cluster/verifications.ts';
import { textAt } from './bodies.ts';
import { only } from './preview.ts';
import { type RequestContext, RestError, type Routes } from './route.ts';

const LIMIT = { fallback: 100, max: 10_000 };
const TIMEOUT_SECONDS = { fallback: 300, max: 86_400 };
const PROGRESS_MS = 1_000;

export const verifyRoutes: Routes = {
  '/connectors/*/verify': {
    async POST(context) {
      const body = only(context.body(), 'The body', ['table', 'sink', 'limit', 'timeout']);
      const table = textAt(body.get('table'), 'table')?.trim();
      if (!table) throw new RestError(400, 'The body needs the form {"table": "shop.orders"}.');
      const sink = textAt(body.get('sink'), 'sink') ?? undefined;
      const options = { table, sink, limit: countIn(body, 'limit', LIMIT), waitMs: 1_000 * countIn(body, 'timeout', TIMEOUT_SECONDS) };
      const run = await context.connectors.verify(context.name, options, context.call);
      return { status: 200, lines: (signal) => linesOf(context, run, signal) };
    },
  },
};

/** Yields the latest progress each second, which also keeps proxies from closing the connection, and then the result. */
async function* linesOf({ environment }: RequestContext, run: RunVerification, parent: AbortSignal): AsyncGenerator<VerifyLine> {
  const ended = new AbortController();
  const { signal, release } = linkSignals(parent, ended.signal);
  let progress: VerifyProgress | undefined;
  const result = run((each) => (progress = each), signal).finally(() => ended.abort());
  // The result is awaited below, unless the caller stops reading first.
  result.catch(() => {});
  try {
    for (; !signal.aborted; await pause(environment, PROGRESS_MS, signal)) if (progress !== undefined) yield { progress };
    yield { result: await result };
  } finally {
    ended.abort();
    release();
  }
}

function countIn(body: JsonObject, field: string, { fallback, max }: { readonly fallback: number; readonly max: number }): number {
  const text = textAt(body.get(field), field);
  if (text === null) return fallback;
  if (/^\d{1,9}$/.test(text) && Number(text) <= max) return Number(text);
  throw new RestError(400, `${field} must be a whole number from 0 to ${max}.`);
}
