/**
 * Builds the dependencies that `src/worker` needs from the command line, both for a running worker and for the commands that only inspect
 * plugins.
 */
import type { WorkerConfig } from '../../worker/config/config.ts';
import type { WorkerSetup } from '../../worker/thread-options.ts';
import { cacheDirectory } from '../bundle/cache.ts';
import { bundledCommand } from '../bundle/launch.ts';
import { EXTENSION, ROOT_URL } from '../bundle/layout.ts';
import { parseProperties } from '../files/properties.ts';
import { decodeText } from '../files/text.ts';
import type { Session } from '../session.ts';
import { pluginPlaces } from './config.ts';

/** The environment variables that a connector's thread inherits. They describe the machine, and none of them holds a login. */
const KEPT = ['TZ', 'LANG', 'LC_ALL', 'NODE_ENV', 'TMPDIR', 'TEMP', 'SystemRoot'];

/** Builds the dependencies that a worker gets from the command line. */
export function workerParts({ streams: { env }, signal }: Session, config: WorkerConfig): Omit<WorkerSetup, 'access' | 'log' | 'note'> {
  const cache = cacheDirectory();
  // Pass Node's compile cache on to the threads, which do not inherit it. Without it, each thread would load the TypeScript compiler.
  const compiled = env['NODE_DISABLE_COMPILE_CACHE'] ? undefined : env['NODE_COMPILE_CACHE'] || cache;
  const kept = [...KEPT.map((name) => [name, env[name]]), ['NODE_COMPILE_CACHE', compiled]];
  return {
    config,
    signal,
    variables: env,
    places: pluginPlaces(config, env),
    entry: {
      url: new URL(`cli/bundle/thread.${EXTENSION}`, ROOT_URL),
      argv: [bundledCommand(['worker'], process) === undefined ? 'modules' : 'bundle', ...(cache === undefined ? [] : [cache])],
      env: Object.fromEntries(kept.filter(([, value]) => value !== undefined)),
    },
    ownFiles: [cache, compiled].filter((path) => path !== undefined),
    parseProperties: (bytes) => parseProperties(decodeText(bytes, 'The file'), 'The file'),
  };
}
