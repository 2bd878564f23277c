/** The calls under `/admin/loggers`. A worker has one logger, `root`. */

import { Rights } from '../../admin/rights.ts';
import type { LogLevel } from '../../base/environment.ts';
import { quoted } from '../../base/format-value.ts';
import { announceLogLevel } from '../cluster/log-level.ts';
import { textAt } from './bodies.ts';
import { ok, type Reply, type RequestContext, RestError, type Routes } from './route.ts';

/** Log4j's levels, each with the nearest of ours. */
const LEVELS = new Map<string, LogLevel>([
  ['ALL', 'debug'],
  ['TRACE', 'debug'],
  ['DEBUG', 'debug'],
  ['INFO', 'info'],
  ['WARN', 'warn'],
  ['ERROR', 'error'],
  ['FATAL', 'error'],
  ['OFF', 'error'],
]);

export const loggerRoutes: Routes = {
  '/admin/loggers': { GET: async (context) => ok({ root: await levelOf(context) }) },
  '/admin/loggers/*': {
    async GET(context) {
      const level = await levelOf(context);
      requireRoot(context.name);
      return ok(level);
    },
    PUT: setLevel,
  },
};

async function levelOf(context: RequestContext) {
  await new Rights(context, context.call.caller).require('describe-configs', 'cluster', undefined, context.call.signal);
  const { level, changedMs } = context.logLevel.get();
  return { level: level.toUpperCase(), last_modified: changedMs ?? null };
}

async function setLevel(context: RequestContext): Promise<Reply> {
  const { name, query, call, logLevel, log } = context;
  await new Rights(context, call.caller).require('alter-configs', 'cluster', undefined, call.signal);
  const given = textAt(context.body().get('level'), 'level');
  if (given === null) throw new RestError(400, 'The body needs the form {"level": "DEBUG"}.');
  const level = LEVELS.get(given.toUpperCase());
  if (level === undefined) throw new RestError(404, `There is no level ${quoted(given)}. Use DEBUG, INFO, WARN or ERROR.`);
  requireRoot(name);
  const scope = query.get('scope')?.[0]?.toLowerCase() === 'cluster' ? 'cluster' : 'worker';
  log.warn('connect.log-level-set', { to: level, scope, principal: call.caller.principal });
  if (scope === 'cluster') {
    await announceLogLevel(context.client, level, call.signal);
    return { status: 204 };
  }
  logLevel.set(level);
  return ok(['root']);
}

function requireRoot(name: string): void {
  if (name.toLowerCase() !== 'root') throw new RestError(404, `Logger ${quoted(name)} not found. A worker has one logger, root.`);
}
