/** Measures the longest pause of the controller's event loop while it plans for a large cluster. */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Figures } from '../figures.ts';
import { MockCluster } from './mock-cluster.ts';
import type { Scale } from './scale.ts';

const PARTITIONS_PER_TOPIC = 200;
/** The share of the brokers that each situation affects. */
const AFFECTED_SHARE = 0.05;

export async function notePauses(figures: Figures, { brokers, partitions, situationSeconds }: Scale): Promise<void> {
  await using cluster = await MockCluster.start();
  const affected = Math.ceil(brokers * AFFECTED_SHARE);
  while (cluster.brokers.length < brokers - affected) await cluster.join();
  for (let topic = 0; topic < partitions / PARTITIONS_PER_TOPIC; topic++) {
    await cluster.createTopic(`topic-${topic}`, PARTITIONS_PER_TOPIC);
    await sleep(0);
  }

  // Each situation adds to those before it, because their moves take far longer than it lasts.
  const situations: Record<string, () => void | Promise<void>> = {
    'topics are new': () => {},
    'brokers join': async () => {
      while (cluster.brokers.length < brokers) await cluster.join();
    },
    'disks fill up': () => {
      for (const broker of cluster.brokers.slice(0, affected)) broker.capacityBytes = 1.1 * (broker.capacityBytes - freeBytesOf(broker));
    },
    'brokers are lost': () => {
      for (const broker of cluster.brokers.slice(affected, 2 * affected)) broker.isUp = false;
    },
  };
  let longestMs = 0;
  for (const [name, begin] of Object.entries(situations)) {
    const delays = monitorEventLoopDelay({ resolution: 1 });
    const movesBefore = cluster.finishedMoves;
    delays.enable();
    await begin();
    await sleep(situationSeconds * 1000);
    delays.disable();
    longestMs = Math.max(longestMs, delays.max / 1e6);
    figures.note(`pauses, ${name}, moves`, cluster.finishedMoves - movesBefore);
    figures.note(`pauses, ${name}, longest ms`, delays.max / 1e6);
  }
  figures.note(`pauses, longest ms with ${brokers} brokers`, longestMs, { atMost: 50 });
}

function freeBytesOf(broker: MockCluster['brokers'][number]): number {
  return broker.usage().disk?.freeBytes ?? 0;
}
