/** A test of queues through the SDK, on three simulated brokers. */
import { type Client, defineTopic, string } from 'flotilla/client';
import { simulate, type TestCluster, type TestClusterOptions } from 'flotilla/testing';
import { test } from 'vitest';

export const jobs = defineTopic('jobs', { key: string(), value: string() });
export const name = { topic: 'jobs', group: 'workers' };
export const valuesOf = (records: readonly { readonly value: string }[]) => records.map(({ value }) => value);

export interface Setting {
  readonly cluster: TestCluster;
  readonly client: Client;
  send(...values: string[]): Promise<unknown>;
  configure(set: Record<string, string>): Promise<unknown>;
  worker(group?: string): ReturnType<typeof workerOf>;
}

export const workerOf = (client: Client, group = name.group) => client.queue(jobs, { group });

export function scenario(title: string, run: (setting: Setting) => Promise<void>, options: TestClusterOptions = {}): void {
  test(title, async () => {
    await simulate({ seeds: 1, faults: [], within: '3h', topics: [{ name: 'jobs', partitions: 1 }], ...options }, async (cluster) => {
      const client = await cluster.client();
      const send = (...values: string[]) =>
        client.producer().sendBatch(
          jobs,
          values.map((value) => ({ key: value.slice(0, 1), value })),
        );
      const configure = (set: Record<string, string>) => client.admin.queues.configure(name.group, { set });
      await run({ cluster, client, send, configure, worker: (group) => workerOf(client, group) });
    });
  });
}

export async function leaderOf(client: Client): Promise<number> {
  return (await client.admin.describeTopic('jobs')).partitions[0]!.leader!;
}
