/** Compares the queue state of a topic's replicas, some of which have begun from a snapshot. */
import { setTimeout as delay } from 'node:timers/promises';
import type { TestCluster } from 'flotilla/testing';
import { expect } from 'vitest';
import { joinSnapshot } from '../../src/queue/snapshot.ts';

/** Waits until every broker has the partition at the same entry. */
export async function expectSameReplicas({ world }: TestCluster, topic: string, partition: number): Promise<void> {
  for (; ; await delay(170)) {
    if (!world.machines.every(({ broker }) => broker?.readiness.ready)) continue;
    const brokers = await Promise.all(world.machines.map(({ operations }) => operations!));
    const all = brokers.flatMap(({ broker }) => [...broker.partitions.all()]);
    const replicas = all.filter((each) => each.topic === topic && each.partition === partition && each.state.queues !== undefined);
    if (replicas.length < brokers.length || new Set(replicas.map(({ log }) => log.lastIndex)).size > 1) continue;
    const states = replicas.map(({ state }) => joinSnapshot(new Uint8Array(0), state.queues).toHex());
    expect(states).toEqual(states.map(() => states[0]));
    return;
  }
}
