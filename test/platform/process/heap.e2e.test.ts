/** Tests the size of a broker's young generation in a real process, because it rests on how V8 reads its flags. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { brokerHeapFlags } from '../../../src/platform/process/heap.ts';

const PROGRAM = `
  import { once } from 'node:events';
  import { cachedDataVersionTag, getHeapSpaceStatistics } from 'node:v8';
  import { Worker } from 'node:worker_threads';
  import { fitHeapTo, tuneHeap, withDefaultGrowth } from '${new URL('../../../src/platform/process/heap.ts', import.meta.url)}';
  const kept = [];
  const after = (replicas) => {
    fitHeapTo(replicas);
    const tag = withDefaultGrowth(cachedDataVersionTag);
    for (let at = 0; at < 1e6; at++) kept[at % 1e5] = { at, list: [at] };
    return { tag, bytes: getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space').space_size };
  };
  tuneHeap();
  await once(new Worker('', { eval: true, execArgv: [] }), 'exit');
  console.log(JSON.stringify([after(999), after(1000), after(5000)]));
`;

it('keeps the young generation small until the broker has many replicas, and uses the same compiled code for both', async () => {
  // While V8 marks the whole heap, it lets the young generation exceed its size for a moment.
  // With pretenuring, Node 26 puts this program's objects straight into the old generation, so the young one has no reason to grow.
  const flags = [...brokerHeapFlags(0), '--no-incremental-marking', '--no-allocation-site-pretenuring'];
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, '--input-type=module', '--eval', PROGRAM]);
  const [few, many, most] = JSON.parse(stdout);
  // The young generation has two halves. Loading the module may have doubled it once.
  expect(few.bytes).toBeLessThanOrEqual(32 << 20);
  expect(many.bytes).toBeGreaterThan(32 << 20);
  expect([many.tag, most.tag]).toEqual([few.tag, few.tag]);
});

it('keeps the records of a sink young, and uses the same compiled code afterwards', async () => {
  const program = `
    import { cachedDataVersionTag } from 'node:v8';
    import { keepRecordsYoung, withDefaultGrowth } from '${new URL('../../../src/platform/process/heap.ts', import.meta.url)}';
    const before = cachedDataVersionTag();
    keepRecordsYoung();
    console.log(JSON.stringify([withDefaultGrowth(cachedDataVersionTag) === before, cachedDataVersionTag() === before]));
  `;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program]);
  expect(JSON.parse(stdout)).toEqual([true, false]);
});

it('fixes the size at startup if the broker has many replicas already', () => {
  expect(brokerHeapFlags(1_000)).toEqual(['--max-semi-space-size=32']);
});
