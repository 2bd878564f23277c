import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { root } from '../../scripts/repository.ts';
import { connect } from '../../src/client/index.ts';
import { DevCluster } from '../dev-cluster.ts';

export type Run = (command: string, ...args: string[]) => Promise<string>;

/**
 * Tests an example in another language. Each run produces 30 records and reads those that its group has not read yet. The SDK then checks
 * the records, the group's offsets, and that the group is empty.
 * @param build Builds the program in the example's folder, and returns the command that runs it.
 */
export function testTour(language: string, build: (run: Run) => Promise<[string, ...string[]]>): void {
  const cwd = join(root, 'examples', language);
  const topic = `${language}-tour`;
  let cluster: DevCluster;
  let tour: [string, ...string[]];

  beforeAll(async () => {
    tour = await build(async (command, ...args) => (await promisify(execFile)(command, args, { cwd })).stdout);
    cluster = await DevCluster.start();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test(`${language}: produces, consumes with a group, commits and leaves`, async () => {
    const env = { ...process.env, FLOTILLA_BOOTSTRAP: cluster.bootstrap };
    const [command, ...args] = tour;
    await using client = await connect({ bootstrap: cluster.bootstrap });
    for (const total of [30, 60]) {
      const { stdout } = await promisify(execFile)(command, args, { cwd, env });
      expect(stdout).toContain('read 30 records, committed, left the group');
      // The second run begins where the first one committed.
      const values = [...stdout.matchAll(/: (record \d+)$/gm)].map(([, value]) => value);
      expect(values.sort()).toEqual(Array.from({ length: 30 }, (_, at) => `record ${at}`).sort());
      const { state, members, offsets } = await client.admin.groups.describe(topic);
      expect({ state, members }).toEqual({ state: 'empty', members: [] });
      expect(offsets.reduce((sum, { offset }) => sum + offset, 0)).toBe(total);
    }
    const keys = new Set<string>();
    let left = 60;
    for await (const { key, partition } of client.consumer({ topics: [topic], from: 'beginning' })) {
      keys.add(`${partition}: ${Buffer.from(key ?? []).toString()}`);
      if (--left === 0) break;
    }
    expect([...keys].sort()).toEqual(['0: 0', '1: 1', '2: 2']);
  });
}
