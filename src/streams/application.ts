/** Defines an application, and starts it on Node. */
import { FlotillaError } from '../base/errors.ts';
import { formatValue } from '../base/format-value.ts';
import type { Client } from '../client/index.ts';
import { nodeCompressions } from '../platform/compression/codecs.ts';
import { nodeCryptography } from '../platform/cryptography.ts';
import { nodeAsyncContexts } from '../platform/process/async-context.ts';
import { sourcesOf, tableBehind } from './dsl/fluent.ts';
import { checkFunction, checkName, Graph } from './dsl/graph.ts';
import type { queried, Sources } from './dsl/types.ts';
import type { Queryable } from './query/stores.ts';
import type { Definition } from './runtime/definition.ts';
import { StreamsInstance, type StreamsPlatform } from './runtime/instance.ts';
import { applicationSettings, instanceSettings, type StartOptions, type StreamsOptions } from './runtime/settings.ts';
import { MemoryDisk } from './state/disk.ts';
import { StateDiskError } from './task/policy.ts';
import { TestDriver, type TestDriverOptions } from './test-driver.ts';
import { lookupErrorsOf } from './topology/lookups.ts';
import { invalid } from './topology/quantities.ts';

/** The tables to query, by the names that `stores` gives them. */
export type QueriedTables = Readonly<Record<string, { readonly [queried]?: unknown }>>;

/** @internal */
export const nodeStreamsPlatform: StreamsPlatform = {
  cryptography: nodeCryptography,
  compressions: nodeCompressions,
  fetch: (url, options) => fetch(url, options),
  async openDisk({ directory, memory }, application) {
    if (directory === false) return new MemoryDisk();
    // LevelDB is loaded only here, so that the test driver needs no native module.
    const { openStreamsDisk } = await import('../platform/streams-disk.ts');
    return openStreamsDisk(`${directory}/${application}`, memory.disk, (path, cause) => new StateDiskError(path, cause));
  },
};

/** A topology with a name. Created by {@link defineStreams}. */
export class StreamsApplication<Tables> {
  readonly name: string;
  readonly #definition: Definition;

  /** @internal use {@link defineStreams} */
  constructor(definition: Definition) {
    this.name = definition.topology.application;
    this.#definition = definition;
  }

  /**
   * Starts an instance. Instances with the same name share the work, and each record counts exactly once, whatever fails. It resolves when
   * the global tables are loaded and the instance has joined the others. Its tasks may still be restoring. Your functions run in the
   * asynchronous context of this call, and each record starts with a clean copy of it.
   * @throws FlotillaError STREAMS_INVALID_TOPOLOGY (an option is wrong, a topic is missing, or state would be lost), STORAGE_ERROR,
   *   NATIVE_LIBRARY (LevelDB does not load), REQUEST_TIMED_OUT, ABORTED, and the errors for missing rights
   */
  start(client: Client, options?: StartOptions): Promise<StreamsInstance<Tables>> {
    return this.startOn(nodeStreamsPlatform, client, options);
  }

  /** @internal Like {@link start}, on a platform with other disks and another network, for simulations. */
  async startOn(platform: StreamsPlatform, client: Client, options?: StartOptions): Promise<StreamsInstance<Tables>> {
    if (typeof client?.shareTasks !== 'function')
      throw new FlotillaError('INVALID_REQUEST', `start needs the client that connect() resolves to, not ${formatValue(client)}.`);
    return StreamsInstance.start(this.#definition, client, platform, instanceSettings(options), options?.signal);
  }

  /** Runs the topology in memory, for a unit test. */
  test(options?: TestDriverOptions): TestDriver<Tables> {
    return new TestDriver(this.#definition, options, nodeAsyncContexts);
  }
}

/**
 * Defines a stream processing application. `build` is called once, now. The tables that it returns can be queried.
 *
 * ```ts
 * const app = defineStreams('shipping', (from) => ({
 *   perHour: from.stream(shipments).groupByKey().window(tumbling('1h', { grace: '5m' })).count('per-hour'),
 * }));
 * await using running = await app.start(client);
 * await running.stores.perHour.get('parcel-7');
 * ```
 * @param name 1 to 100 letters, digits, '.', '_' and '-'. The application's topics, groups and transactional ids begin with it.
 * @throws FlotillaError STREAMS_INVALID_TOPOLOGY
 */
export function defineStreams<Tables extends QueriedTables>(
  name: string,
  build: (from: Sources) => Tables,
  options?: StreamsOptions,
): StreamsApplication<Tables>;
export function defineStreams<Nothing extends ReturnType<() => void>>(
  name: string,
  build: (from: Sources) => Nothing,
  options?: StreamsOptions,
): StreamsApplication<unknown>;
export function defineStreams(name: string, build: (from: Sources) => unknown, options?: StreamsOptions): StreamsApplication<unknown> {
  const graph = new Graph(checkName(name, "An application's name"));
  const settings = applicationSettings(options);
  const returned = checkFunction(build, 'defineStreams')(sourcesOf(graph));
  graph.complete();
  if (tableBehind(returned) !== undefined) throw invalid('Return the tables to query in an object, such as { totals }.');
  const tables = Object.entries(returned ?? {}).map(([key, table]): [string, Queryable] => {
    const flow = tableBehind(table);
    if (flow?.graph === graph && (!('node' in flow) || flow.stored !== undefined)) return [key, flow as Queryable];
    throw invalid(`'${key}' cannot be queried, because it is no table with a store. Use toTable(name), after toStream() if need be.`);
  });
  const policies = { ...settings.policies, lateErrors: options?.onLate === undefined ? lookupErrorsOf(graph) : undefined };
  return new StreamsApplication({ ...settings, policies, topology: graph, tables: new Map(tables) });
}
