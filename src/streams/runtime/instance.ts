/** One running copy of an application. It deploys the topology, joins the group, and does both again when the topics change. */
import { abortable } from '../../base/abort.ts';
import { backoffMs } from '../../base/backoff.ts';
import type { Cryptography } from '../../base/cryptography.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { notReady } from '../../base/status.ts';
import type { Client, Status } from '../../client/index.ts';
import { incidentKey } from '../../contracts/incidents.ts';
import { streamsNames, type TaskStatus } from '../../contracts/streams-state.ts';
import type { Compression } from '../../record/types.ts';
import { deploy } from '../deploy/deployment.ts';
import type { Query } from '../query/answer.ts';
import { retryQuery } from '../query/router.ts';
import { type Asker, type QueriesOf, type QueryOptions, queriesOf } from '../query/stores.ts';
import { type Fetch, type QueryRequest, type QueryResponse, QueryWire } from '../query/wire.ts';
import type { StateDisk, StoreEntry } from '../state/disk.ts';
import { incidentOf } from '../task/losses.ts';
import { keeperOf } from '../topology/plan.ts';
import { StalePlanError } from '../topology/stale-plan.ts';
import type { InstanceContext } from './context.ts';
import type { Definition } from './definition.ts';
import { Erasure } from './erasure.ts';
import { runTogether } from './follower.ts';
import { IncidentLog } from './incident-log.ts';
import { LocalState } from './local-state.ts';
import { runMaintenance } from './maintenance.ts';
import { isTransient, Member } from './member.ts';
import { watchPlan } from './plan-watch.ts';
import { report, reportHealthy } from './reports.ts';
import type { InstanceSettings } from './settings.ts';
import { reportWaits } from './waits.ts';

const DEFAULT_CLOSE_DEADLINE_MS = 10_000;

/** What an instance needs besides its client, whose clock and log it uses. */
export interface StreamsPlatform {
  readonly cryptography: Cryptography;
  readonly fetch: Fetch;
  /** The compression codecs with which a task predicts whether the producer can make a large dead letter fit its topic. Default: none. */
  readonly compressions?: readonly Compression[];
  openDisk(settings: InstanceSettings, application: string): Promise<StateDisk>;
}

/** A running instance of an application. Close it, or declare it with `await using`. */
export class StreamsInstance<Tables> implements AsyncDisposable {
  /** The random name under which `flotilla streams describe` shows this instance. */
  readonly id: string;
  /** Queries for the tables that the topology's function has returned. They reach the state of all instances. */
  readonly stores: QueriesOf<Tables>;
  /**
   * Resolves after {@link close}, or when the client closes. Rejects if the instance stops by itself, with {@link StepFailedError},
   * STREAMS_INVALID_TOPOLOGY, STORAGE_ERROR, or an error that no retry can fix, such as a missing permission. Its tasks then move to the
   * other instances. If nothing handles that rejection, Node ends the process.
   */
  readonly ended: Promise<void>;
  /** @internal Reaches the state of all instances, for queries that {@link stores} does not offer. */
  readonly asker: Asker;
  readonly #definition: Definition;
  readonly #base: InstanceContext;
  readonly #wire: QueryWire;
  readonly #closing = new AbortController();
  readonly #joined: Promise<void>;
  readonly #erasure = new Erasure();
  readonly #misplaced = new Set<string>();
  #hasDeployed = false;
  #member: Member | undefined;
  /** When the deadline of `close` ends, by the monotonic clock. */
  #closeByMs: number | undefined;
  /** The transient error after which the instance is trying to join again. */
  #trouble: unknown;
  /** Set once the instance has ended. */
  #finalStatus: Status | undefined;

  /** @internal use {@link StreamsApplication.start} */
  static async start<Tables>(
    definition: Definition,
    client: Client,
    platform: StreamsPlatform,
    settings: InstanceSettings,
    signal: AbortSignal | undefined,
  ): Promise<StreamsInstance<Tables>> {
    const { application } = definition.topology;
    const { environment, log, contexts } = client.platform;
    const inContext = contexts.capture();
    const compressions = platform.compressions?.filter((codec) => canCompress(client, codec)) ?? [];
    const state = await LocalState.open(await platform.openDisk(settings, application), environment, settings.memory.unsaved);
    const { incidents = new IncidentLog(client, streamsNames.incidents(application)) } = definition;
    const instance = new StreamsInstance<Tables>(
      definition,
      {
        ...definition,
        ...settings,
        application,
        client,
        environment,
        log,
        inContext,
        compressions,
        state,
        incidents,
      },
      platform,
    );
    try {
      await abortable(instance.#joined, signal);
      return instance;
    } catch (error) {
      await instance.close();
      throw error;
    }
  }

  private constructor(
    definition: Definition,
    base: Omit<InstanceContext, 'msLeftToClose' | 'erasure'>,
    { cryptography, fetch }: StreamsPlatform,
  ) {
    this.id = cryptography.randomBytes(4).toHex();
    this.#definition = definition;
    const msLeftToClose = () => (this.#closeByMs === undefined ? undefined : Math.max(0, this.#closeByMs - base.environment.monotonicMs()));
    this.#base = { ...base, msLeftToClose, erasure: this.#erasure };
    this.#wire = new QueryWire(cryptography, base.environment, fetch);
    this.asker = {
      partitioningOf: (store) => (this.#member && keeperOf(this.#member.context.plan, store)) ?? { partitions: 1 },
      ask: (query, options) => this.#ask(query, options),
    };
    this.stores = queriesOf(definition.tables, this.asker) as QueriesOf<Tables>;
    const joined = Promise.withResolvers<void>();
    this.#joined = joined.promise;
    this.ended = this.#run(joined).finally(async () => {
      await base.state.close().finally(() => {
        this.#finalStatus ??= notReady('closed', `${this.#subject} is closed.`);
      });
    });
  }

  /** This instance's tasks, with their lag, stream time and progress. */
  get tasks(): TaskStatus[] {
    return this.#member?.status ?? [];
  }

  /**
   * Answers the queries of other instances. Mount it for GET at the `url` that you gave to `start`. It takes the request and the response
   * of `node:http` or Express, or Fastify's `raw` ones. It answers 403 to anybody who is not an instance of this application.
   */
  readonly handler = (request: QueryRequest, response: QueryResponse): Promise<void> =>
    this.#wire.serve(request, response, (query) => this.#current().answer(query));

  /**
   * Returns whether the instance can work, for a readiness probe. It is ready if the cluster answers, it is a member of its group, and no
   * task has been trying to commit for 5 s. Its tasks may still be restoring. It resolves within a second, and never rejects.
   */
  async status(): Promise<Status> {
    const ofMember = this.#closing.signal.aborted ? undefined : await this.#member?.readiness();
    if (this.#finalStatus !== undefined) return this.#finalStatus;
    if (this.#closing.signal.aborted) return notReady('stopping', `${this.#subject} is stopping.`);
    if (ofMember !== undefined) return ofMember;
    if (this.#trouble !== undefined) return notReady('unavailable', `${this.#subject} is restarting: ${sentenceOf(this.#trouble)}`);
    return notReady('starting', `${this.#subject} is planning its tasks again.`);
  }

  /**
   * Lets the running calls of `mapAsync` end, commits, and leaves the group, so that other instances take over at once. The work gets all
   * of `deadlineMs` (default 10,000) except its last tenth, or its last second. What is unfinished then is logged as
   * `streams.work-abandoned`, and is done again by the task's next owner. It never rejects; {@link ended} does.
   *
   * If a call of `mapAsync` calls it, it resolves once the other tasks have ended. The instance ends when that call has returned and its
   * result is committed.
   */
  async close(options?: { readonly deadlineMs?: number | undefined }): Promise<void> {
    this.#closeByMs ??= this.#base.environment.monotonicMs() + (options?.deadlineMs ?? DEFAULT_CLOSE_DEADLINE_MS);
    this.#closing.abort(new FlotillaError('CLOSED', 'The streams instance is closed.'));
    await (this.#member?.untilOtherTasksEnd() ?? this.ended).catch(() => {});
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #subject(): string {
    return `The instance of the application '${this.#base.application}'`;
  }

  /**
   * Deploys the topology and runs as a member of the application's group. It does both again after each transient error, and when the
   * topics have changed. A failure before the first join rejects `joined`, which makes `start` reject.
   */
  async #run(joined: PromiseWithResolvers<void>): Promise<void> {
    const { application, environment, log } = this.#base;
    const { signal } = this.#closing;
    let hasJoined = false;
    const onJoin = () => {
      hasJoined = true;
      this.#trouble = undefined;
      joined.resolve();
    };
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        await this.#runInGroup(onJoin);
      } catch (error) {
        if (error instanceof StalePlanError && !signal.aborted) {
          if (error.misplaced !== undefined) this.#misplaced.add(error.misplaced);
          log.warn('streams.instance-restarting', { application, error });
          continue;
        }
        const isOver = error instanceof FlotillaError && ['CLOSED', 'ABORTED'].includes(error.code);
        if (hasJoined && isTransient(error)) {
          this.#trouble = error;
          log.warn('streams.instance-restarting', { application, error });
          await pause(environment, backoffMs(failures, environment), signal);
          continue;
        }
        this.#closing.abort(new FlotillaError('CLOSED', 'The streams instance has stopped.', { cause: error }));
        if (!hasJoined) return joined.reject(error);
        if (isOver) return;
        this.#finalStatus = notReady('failed', `${this.#subject} has failed: ${sentenceOf(error)}`);
        log.error('streams.instance-failed', { application, error });
        if (this.#definition.incidents === undefined) await this.#reportFailure(error);
        throw error;
      }
    }
  }

  async #reportFailure(error: unknown): Promise<void> {
    const { application, environment, incidents } = this.#base;
    await incidents.write(new Map([[incidentKey(application, 'failure'), { failure: incidentOf(error, environment.wallMs()) }]]));
  }

  async #runInGroup(joined: () => void): Promise<void> {
    const { signal } = this.#closing;
    const deployer = { ...this.#base, signal, hasDeployed: this.#hasDeployed, misplaced: this.#misplaced };
    const deployment = await deploy(this.#definition, deployer);
    const { version, standsAside } = deployment;
    this.#hasDeployed ||= !standsAside;
    if (standsAside && !this.#member?.standsAside) this.#warnOutdated();
    const member = new Member(this.#base, deployment, {
      id: this.id,
      key: this.#wire.key,
      fingerprint: standsAside ? 'outdated' : `version ${version}`,
    });
    this.#member = member;
    const duties = [runMaintenance, watchPlan, report, reportWaits].map((duty) => (stop: AbortSignal) => duty(member, stop));
    duties.push((stop) => this.#erasure.purge(member.context, stop));
    if (!standsAside) duties.push((stop) => this.#erasure.follow(member.context, stop));
    if (this.#definition.incidents === undefined) duties.push((stop) => reportHealthy(member, stop));
    await runTogether([(stop) => member.run(stop, joined), ...duties], signal);
  }

  #warnOutdated(): void {
    const { application, log } = this.#base;
    const advice = 'Another instance has started with an edited topology. This one gets no more tasks.';
    log.warn('streams.instance-outdated', { application, advice });
  }

  #current(): Member {
    if (this.#closing.signal.aborted || this.#member === undefined) throw this.#closing.signal.reason;
    return this.#member;
  }

  #ask(query: Query, options: QueryOptions): Promise<StoreEntry[]> {
    return retryQuery(this.#base.environment, `Partition ${query.partition} of '${query.store}'`, options, async (signal) => {
      const member = this.#current();
      const owner = member.ownerOf(query);
      if (owner === undefined) return member.answer(query);
      if (owner.url !== undefined) return this.#wire.ask(owner.url, owner.key, query, signal);
      throw new Error('Another instance has it, and that one was started without a url. Pass one to start, and mount the handler there.');
    });
  }
}

/** Returns whether the client has the codec. A client on a custom platform may lack it, and then refuses to create such a producer. */
function canCompress(client: Client, { name }: Compression): boolean {
  try {
    void client.producer({ compression: name }).close();
    return true;
  } catch {
    return false;
  }
}
