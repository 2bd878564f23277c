import { setTimeout } from 'node:timers/promises';
import type { Client } from '../../../src/client/index.ts';
import type { LogClient } from './log-client.ts';

const POLL_INTERVAL_MS = 50;

/** Waits until partition 0 of the topic has a leader, and returns its broker id. */
export async function leaderOf({ admin }: Client, topic: string): Promise<number> {
  for (;;) {
    const { partitions } = await admin.describeTopic(topic);
    const leader = partitions[0]?.leader;
    if (leader !== undefined) return leader;
    await setTimeout(POLL_INTERVAL_MS);
  }
}

/** The same, with a client of any system. */
export async function leaderBy(client: LogClient, topic: string): Promise<number> {
  for (;;) {
    const leader = await client.leader(topic);
    if (leader !== 0) return leader;
    await setTimeout(POLL_INTERVAL_MS);
  }
}
