/**
 * Runs the views of a {@link World} in memory, with the production tasks. A seed decides in which order the partitions deliver their
 * records, how many records a task takes before it commits, and when it crashes and loses its uncommitted work.
 */
import { noAsyncContexts } from '../../../src/base/async-context.ts';
import { type Environment, silentLogger } from '../../../src/base/environment.ts';
import type { PersistentQuery } from '../../../src/sql/catalog/catalog.ts';
import { buildTopology } from '../../../src/sql/ksql/topology/build.ts';
import { finishBuild } from '../../../src/sql/statements/views.ts';
import { bytesOfData } from '../../../src/streams/memory-run.ts';
import type { Definition } from '../../../src/streams/runtime/definition.ts';
import { MemoryDisk } from '../../../src/streams/state/disk.ts';
import { LocalStore } from '../../../src/streams/state/local-store.ts';
import { Cache } from '../../../src/streams/state/store.ts';
import { Router } from '../../../src/streams/task/router.ts';
import { Task } from '../../../src/streams/task/task.ts';
import { TimeBound } from '../../../src/streams/task/time-bound.ts';
import { type Plan, planOf, type TaskId, tasksOf } from '../../../src/streams/topology/plan.ts';
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import { caseOptions } from '../host.ts';
import type { World } from '../pull/world.ts';

export class LiveViews {
  readonly world: World;
  readonly random: SeededRandom;
  /** The messages of the rows that have failed, including those of work that was lost in a crash. */
  readonly failures: string[] = [];
  nowMs = caseOptions.host.wallMs();
  /** True while the tasks run on a worker whose catalog does not yet say that their view is live. */
  isCatalogStale = false;
  /** The tasks of each query, by its application. */
  readonly #tasks = new Map<string, ViewTask[]>();

  constructor(world: World, random: SeededRandom) {
    this.world = world;
    this.random = random;
  }

  /** The size of all views' state, as their status reports it. */
  get stateBytes(): number {
    return this.#allTasks().reduce((sum, task) => sum + task.stateBytes, 0);
  }

  /** Runs statements, and starts and stops the queries that they name. No record is processed yet. */
  async run(script: string): Promise<void> {
    await this.world.run(script);
    await this.#followCatalog();
  }

  /** Lets random tasks do some of their work. */
  advance(turns: number): void {
    const tasks = this.#allTasks();
    for (let turn = 0; turn < turns; turn++) this.random.pick(tasks).takeTurn();
  }

  /** Processes all records, ends the builds, and processes what that causes. */
  async settle(): Promise<void> {
    this.#runUntilQuiet();
    for (const query of this.#queries()) this.world.edit(finishBuild(this.world.context.catalog, query));
    await this.#followCatalog();
    this.#runUntilQuiet();
  }

  #runUntilQuiet(): void {
    for (;;) {
      const busy = this.#allTasks().filter((task) => task.hasWork);
      if (busy.length === 0) return;
      for (const _ of busy) this.random.pick(busy).takeTurn();
    }
  }

  #allTasks(): ViewTask[] {
    return [...this.#tasks.values()].flat();
  }

  #queries(): PersistentQuery[] {
    return [...this.world.context.catalog.queries.values()];
  }

  async #followCatalog(): Promise<void> {
    const running = this.#queries().map(({ application }) => application);
    for (const application of this.#tasks.keys()) if (!running.includes(application)) this.#tasks.delete(application);
    for (const query of this.#queries())
      if (!this.#tasks.has(query.application)) this.#tasks.set(query.application, await this.#start(query));
  }

  async #start({ id, application, plan: stored }: PersistentQuery): Promise<ViewTask[]> {
    const { world } = this;
    const { definition } = await buildTopology(JSON.parse(JSON.stringify(stored)), {
      ...caseOptions,
      application,
      registry: world.context.topics.registry,
      isLive: () => !this.isCatalogStale && world.context.catalog.queries.get(id)?.build !== 'replacing',
      onFailure: ({ error }) => void this.failures.push((error as Error).message),
    });
    const plan = planOf(definition.topology, { countOf: (topic) => world.logs.get(topic)?.length, delays: undefined });
    for (const name of plan.repartitions)
      await world.context.topics.create({ name, partitions: plan.partitions.get(name), replicas: 1, configs: {} });
    return tasksOf(plan).map((task) => new ViewTask(this, definition, plan, task));
  }
}

/** One task, with its committed state and offsets. */
class ViewTask {
  readonly #views: LiveViews;
  readonly #id: TaskId;
  readonly #router: Router;
  readonly #stores: ReadonlyMap<string, LocalStore>;
  readonly #open: () => Task;
  #task: Task;
  #offsets: number[];

  constructor(views: LiveViews, { topology, policies }: Definition, plan: Plan, id: TaskId) {
    const disk = new MemoryDisk();
    const environment = { wallMs: () => views.nowMs, monotonicMs: () => views.nowMs } as Environment;
    const partitionsOf = (topic: string) => views.world.logs.get(topic)!.length;
    const inContext = noAsyncContexts.capture();
    this.#views = views;
    this.#id = id;
    this.#router = new Router(plan, id, partitionsOf);
    this.#stores = new Map(id.subtopology.stores.map(({ name }) => [name, new LocalStore(disk, name, true)]));
    this.#offsets = id.subtopology.inputs.map(() => 0);
    this.#open = () =>
      new Task(id, {
        application: topology.application,
        plan,
        policies,
        timeBound: new TimeBound(environment, Number.POSITIVE_INFINITY),
        partitionsOf,
        environment,
        inContext,
        inCallContext: inContext,
        log: silentLogger,
        cache: new Cache(views.random.pick([0, 1 << 20])),
        shared: new Map(),
        wake: () => {},
        globalText: () => undefined,
        committedOf: (store) => ({ get: (key) => this.#stores.get(store)!.get(key), isEmpty: false }),
      });
    this.#task = this.#open();
  }

  get stateBytes(): number {
    return this.#task.stateBytes ?? 0;
  }

  get hasWork(): boolean {
    return this.#isDue() || this.#offsets.some((offset, input) => offset < this.#logOf(input).length);
  }

  /** Takes some records, and then commits or crashes. */
  takeTurn(): void {
    const { random } = this.#views;
    const task = this.#task;
    const offsets = [...this.#offsets];
    if (this.#isDue()) task.hasDueWork = true;
    for (let steps = random.pick([1, 3, 10, 100]); steps > 0; steps--) {
      const input = random.below(offsets.length);
      const record = this.#logOf(input)[offsets[input]!];
      if (task.hasDueWork) task.drain();
      else if (record !== undefined) {
        task.process(input, record);
        offsets[input]!++;
      }
    }
    if (random.chance(0.1)) this.#task = this.#open();
    else this.#commit(offsets);
  }

  #isDue(): boolean {
    return this.#task.hasDueWork || this.#task.wakeAtMs <= this.#views.nowMs;
  }

  #logOf(input: number) {
    return this.#views.world.logs.get(this.#id.subtopology.inputs[input]!.topic)![this.#id.partition] ?? [];
  }

  #commit(offsets: number[]): void {
    const work = this.#task.takeWork();
    for (const [at, store] of [...this.#stores.values()].entries()) for (const { key, value } of work.changes[at]!) store.apply(key, value);
    for (const output of work.outputs) {
      const headers = output.headers.map(({ key, value }) => ({ key, value: bytesOfData(value) }));
      const copied = { key: bytesOfData(output.key), value: bytesOfData(output.value), headers, timestamp: output.timestamp };
      this.#views.world.put(output.topic, { ...copied, partition: this.#router.partitionOf(output) });
    }
    this.#offsets = offsets;
    this.#task.commitEnded(work);
  }
}
