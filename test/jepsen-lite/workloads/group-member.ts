/**
 * A consumer group member in its own process, so that it can be killed while it handles records. Usage:
 * `node group-member.ts BOOTSTRAP GROUP TOPIC`. It reports each action as a line on stdout, and lines written before a kill are not lost.
 * On SIGTERM it leaves the group.
 */

import { setTimeout } from 'node:timers/promises';
import { connect, FlotillaError, type RebalanceEvent } from '../../../src/client/index.ts';
import type { ClientLogin } from '../security.ts';
import { loggerExpecting } from './warnings.ts';

/** Times are milliseconds of the system's monotonic clock, which all processes share. */
export type MemberLine =
  /** The partitions that it works on from now on. */
  | { readonly type: 'owns'; readonly partitions: readonly number[]; readonly at: number }
  /** A record was handled. `tenure` counts how often this member got the partition. */
  | {
      readonly type: 'handled';
      readonly partition: number;
      readonly tenure: number;
      readonly offset: number;
      readonly value: string;
      readonly at: number;
    }
  /** The member committed what it had handled, and this is the group's resulting offset. */
  | { readonly type: 'committed'; readonly partition: number; readonly offset: number; readonly begun: number; readonly ended: number }
  | { readonly type: 'failed'; readonly error: string };

const SESSION_MS = 6_000;
const COMMIT_EVERY_MS = 300;
/** The maximum time to handle a record. */
const WORK_MS = 20;
/** On a busy machine the timer that ends a lease fires late, and only this process can detect that. */
const LATE_MS = 500;
const text = new TextDecoder();

interface Tenure {
  readonly number: number;
  committed: number | undefined;
  leaving: boolean;
  inHand: number;
}

export function monotonicMs(): number {
  return Number(process.hrtime.bigint() / 1_000n) / 1_000;
}

if (import.meta.main) await member(process.argv[2] ?? '', process.argv[3] ?? '', process.argv[4] ?? '');

async function member(bootstrap: string, group: string, topic: string): Promise<void> {
  const held = new Map<number, Tenure>();
  let tenures = 0;
  let isOver = false;
  const login = JSON.parse(process.env['JEPSEN_LOGIN'] ?? '{}') as Partial<ClientLogin>;
  // A start may fall into an outage.
  const client = await connect({ bootstrap, logger: loggerExpecting(), connectTimeoutMs: 600_000, ...login });
  const subscription = client.subscribe(topic, { group, sessionTimeoutMs: SESSION_MS, onRebalance });
  process.once('SIGTERM', () => subscription.stop());
  const committing = setInterval(() => void commit(), COMMIT_EVERY_MS);
  try {
    await subscription.run(
      async ({ partition, offset, value }) => {
        const tenure = held.get(partition);
        if (tenure === undefined) return;
        tenure.inHand++;
        await setTimeout(Math.random() * WORK_MS);
        const id = text.decode(value ?? undefined);
        say({ type: 'handled', partition, tenure: tenure.number, offset, value: id, at: monotonicMs() });
        tenure.inHand--;
        release(partition, tenure);
      },
      { order: 'partition' },
    );
  } catch (error) {
    say({ type: 'failed', error: String(error) });
  }
  clearInterval(committing);
  isOver = true;
  for (const partition of held.keys()) held.delete(partition);
  own(monotonicMs());
  await subscription.close();
  await client.close();

  function onRebalance({ kind, partitions }: RebalanceEvent): void {
    // It may still be assigned partitions until it has left the group. It ignores them.
    if (isOver) return;
    for (const { partition } of partitions) {
      if (kind === 'assigned') held.set(partition, { number: ++tenures, committed: undefined, leaving: false, inHand: 0 });
      else if (kind === 'lost') held.delete(partition);
      else {
        const tenure = held.get(partition);
        if (tenure === undefined) continue;
        tenure.leaving = true;
        release(partition, tenure);
      }
    }
    own(kind === 'lost' ? monotonicMs() - LATE_MS : monotonicMs());
  }

  /** The member owns the partition until its last record in progress is done. */
  function release(partition: number, tenure: Tenure): void {
    if (!tenure.leaving || tenure.inHand > 0 || held.get(partition) !== tenure) return;
    held.delete(partition);
    own(monotonicMs());
  }

  function own(at: number): void {
    say({ type: 'owns', partitions: [...held.keys()], at });
  }

  async function commit(): Promise<void> {
    const begun = monotonicMs();
    try {
      await subscription.commit();
    } catch (error) {
      // The member was gone for too long, or the group has no coordinator. A later commit will report the offset.
      if (error instanceof FlotillaError) return;
      throw error;
    }
    const ended = monotonicMs();
    for (const { partition, committed } of subscription.partitions) {
      const tenure = held.get(partition);
      if (tenure === undefined || committed === undefined || committed === tenure.committed) continue;
      tenure.committed = committed;
      say({ type: 'committed', partition, offset: committed, begun, ended });
    }
  }
}

function say(line: MemberLine): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}
