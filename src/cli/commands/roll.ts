/**
 * `flotilla cluster roll --command 'CMD {id}'`: restarts all brokers, machine by machine, with a command from the operator. It waits for
 * every group to be fully in sync before and after each restart, and stops if the cluster does not recover. Leaderships are transferred
 * away first. The controller restarts last, so that its role moves only once.
 */

import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import type { Admin, BrokerReport, ClusterHealth } from '../../client/index.ts';
import { commandOf, type RollChoice, type RollStep, stepsOf } from '../cluster/roll-steps.ts';
import { Failure } from '../failures.ts';
import { count, seconds } from '../output/format.ts';
import { callUntil, type Session } from '../session.ts';
import { HealthPoller, headline } from './health.ts';

export interface RollOptions extends RollChoice {
  /** A shell command. `{id}` is replaced by the broker id and `{machine}` by the machine name. */
  readonly command: string;
  /** How many seconds the cluster has to recover at each step. */
  readonly timeout: number;
}

const POLL_INTERVAL_MS = 500;
/** The number of concurrent leadership transfers. */
const TRANSFERS_AT_ONCE = 16;
/** The time limit for transfers. The broker transfers any remaining leaderships itself when it stops. */
const DRAIN_MS = 15_000;

/**
 * The kinds of health findings that do not stop a rolling restart. A topic that cannot accept records anyway, or whose settings are wrong,
 * is not harmed by a restart. Having a majority of replicas in one rack is no risk either, because only one machine restarts at a time.
 */
const HARMLESS_KINDS: ReadonlySet<string> = new Set([
  'unwritable',
  'internal-topic-damaged',
  'replicas-in-one-rack',
  'controllers-in-one-rack',
]);

export async function rollCluster(session: Session, options: RollOptions): Promise<void> {
  await using cluster = new HealthPoller(session);
  const roll = new Roll(session, cluster, options);
  const { brokers, controllerId } = await roll.untilHealthy('before the roll');
  const steps = stepsOf(brokers, controllerId, options);
  // Validate the command for every step before anything is restarted.
  for (const step of steps) commandOf(options.command, step, 0);
  const order = steps.flatMap(({ ids }) => ids);
  session.note(
    `Restart order: ${steps.map(({ name, machine, ids }) => (machine === undefined ? ids : `${name} (${ids.join(', ')})`)).join(', ')}`,
  );
  const begunMs = performance.now();
  for (const [at, step] of steps.entries()) {
    try {
      await roll.restart(step);
    } catch (error) {
      if (session.signal.aborted || error instanceof Failure) throw stopped(error, steps.slice(at));
      throw error;
    }
  }
  const took = performance.now() - begunMs;
  if (session.json) await session.out.json({ restarted: order, ms: Math.round(took) });
  else await session.out.line(`${count(order.length, 'broker')} restarted in ${seconds(took)}, and every group is in sync`);
}

function stopped(error: unknown, steps: readonly RollStep[]): Failure {
  const left = steps.flatMap(({ ids }) => ids);
  return new Failure(
    `${messageOf(error)}\n  The roll stopped. Resume it with \`flotilla cluster roll --brokers ${left.join(',')} --command …\`.`,
  );
}

/** Restarts one machine at a time, and waits for the cluster to be healthy before and after each. */
class Roll {
  readonly #session: Session;
  readonly #cluster: HealthPoller;
  readonly #options: RollOptions;

  constructor(session: Session, cluster: HealthPoller, options: RollOptions) {
    this.#session = session;
    this.#cluster = cluster;
    this.#options = options;
  }

  /**
   * Restarts the brokers of one machine. The command may restart all of them, or only the one named by `{id}`. In that case it runs again
   * for the next broker.
   */
  async restart(step: RollStep): Promise<void> {
    const { name, ids } = step;
    const { command } = this.#options;
    await this.untilHealthy(`before ${name}`);
    const admin = await this.#cluster.admin();
    const before = await Promise.all(ids.map((id) => this.#process(admin, id)));
    await this.#drain(admin, step);
    for (const [at, id] of ids.entries()) {
      const isLeft = at > 0 && command.includes('{id}') && (await this.#process(admin, id)) === before[at];
      if (isLeft) await this.untilHealthy(`before broker ${id}`);
      if (at === 0 || isLeft) {
        this.#note(step, isLeft ? `restarting broker ${id}` : 'restarting');
        await this.#run(commandOf(command, step, id), name);
      }
      await this.#isBack(admin, id, before[at]);
    }
    await this.untilHealthy(`after ${name}`);
    this.#note(step, 'is back, and every group is in sync');
  }

  /** Waits until the cluster is healthy. On timeout, throws a {@link Failure} that lists the problems. */
  async untilHealthy(when: string): Promise<ClusterHealth> {
    return this.#until(`The cluster did not become healthy ${when}`, async () => {
      const poll = await this.#cluster.poll();
      const isWhole = !('reason' in poll) && poll.findings.every(({ severity, kind }) => severity === 'notice' || HARMLESS_KINDS.has(kind));
      return isWhole ? { done: poll } : { why: headline(poll) };
    });
  }

  /**
   * Moves the leaderships off the brokers of one machine, with a transfer for each partition. It does not use the broker state for
   * draining, because an interrupted restart would leave that state behind.
   */
  async #drain(admin: Admin, step: RollStep): Promise<void> {
    const stops = (id: number | undefined) => step.ids.some((each) => each === id);
    const { brokers, topics } = await admin.describeCluster(this.#session.call);
    const alive = new Set(brokers.filter((broker) => broker.alive && !stops(broker.brokerId)).map(({ brokerId }) => brokerId));
    const led = topics.flatMap(({ name, partitions }) =>
      partitions.flatMap(({ partition, leader, replicas }) => {
        const others = replicas.filter((replica) => alive.has(replica));
        const to = others[partition % Math.max(1, others.length)];
        return stops(leader) && to !== undefined ? [{ name, partition, to }] : [];
      }),
    );
    this.#note(step, `transferring ${count(led.length, 'leadership')}`);
    const call = callUntil(AbortSignal.any([this.#session.signal, AbortSignal.timeout(DRAIN_MS)]));
    const worker = async (): Promise<void> => {
      for (let next = led.pop(); next !== undefined && !call.signal.aborted; next = led.pop()) {
        // If this fails, the broker transfers the leadership when it stops.
        await admin.transferLeader(next.name, next.partition, next.to, call).catch(() => {});
      }
    };
    await Promise.all(Array.from({ length: TRANSFERS_AT_ONCE }, worker));
  }

  #run(command: string, name: string): Promise<void> {
    const { signal } = this.#session;
    return new Promise((resolve, reject) => {
      // Send the command's output to stderr, because stdout is only for results.
      const child = spawn(command, { shell: true, stdio: ['ignore', 2, 2], signal });
      child.once('error', (error) => reject(new Failure(`The command for ${name} could not be run: ${error.message}`)));
      child.once('close', (code, killed) => {
        if (code === 0) resolve();
        else reject(new Failure(`The command for ${name} failed with ${killed ?? `exit ${code}`}: ${command}`));
      });
    });
  }

  /** Waits until the broker is ready and reports a new incarnation. */
  async #isBack(admin: Admin, id: number, before: number | undefined): Promise<void> {
    await this.#until(`Broker ${id} did not come back`, async () => {
      const report = await this.#report(admin, id);
      if (report instanceof FlotillaError) return { why: report.message };
      const { incarnation, notReady } = report;
      if (incarnation === before) return { why: 'It is still the same process. Check that the command restarts it.' };
      return notReady.length > 0 ? { why: `${notReady.join('; ')}.` } : { done: undefined };
    });
  }

  /** Returns the broker's incarnation. It waits for an answer, because a silent broker may be restarting or just slow. */
  #process(admin: Admin, id: number): Promise<number | undefined> {
    return this.#until(`Broker ${id} did not answer`, async () => {
      const report = await this.#report(admin, id);
      return report instanceof FlotillaError ? { why: report.message } : { done: report.incarnation };
    });
  }

  async #report(admin: Admin, id: number): Promise<BrokerReport | FlotillaError> {
    try {
      const responses = await admin.brokerReports(this.#session.call);
      return (
        responses.find(({ brokerId }) => brokerId === id)?.report ??
        new FlotillaError('BROKER_ID_NOT_REGISTERED', 'The broker is not registered.')
      );
    } catch (error) {
      if (error instanceof FlotillaError && error.retriable) return error;
      throw error;
    }
  }

  async #until<T>(failed: string, poll: () => Promise<{ readonly done: T } | { readonly why: string }>): Promise<T> {
    const { timeout } = this.#options;
    const deadline = performance.now() + timeout * 1000;
    for (;;) {
      const seen = await poll();
      if ('done' in seen) return seen.done;
      if (performance.now() >= deadline) throw new Failure(`${failed} within ${timeout} s: ${seen.why}`);
      await sleep(POLL_INTERVAL_MS, undefined, { signal: this.#session.signal });
    }
  }

  #note({ name }: RollStep, what: string): void {
    this.#session.note(`${name}: ${what}`);
  }
}
