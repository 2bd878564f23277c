/** The sizes of fetches, against a mock of Kafka's remote reads: one remote partition in a fetch, and nothing if it is too large. */
import { expect, test } from 'vitest';
import { adaptFetchSizes, FetchSize } from '../../src/features/links/mirrors/fetch-size.ts';

const MAX_BYTES = 16 << 20;

/** Runs 200 fetches of three remote partitions and a busy local one. Returns the sizes, and how often each remote one got records. */
function run(storeBytes: number) {
  const local = new FetchSize();
  const remote = Array.from({ length: 3 }, () => ({ fetchSize: new FetchSize(), served: 0 }));
  const turns = [...remote];
  const answer = (fetchSize: FetchSize, length: number) => ({
    position: { mirror: { fetchSize }, offset: 0 },
    highWatermark: 9,
    records: { length },
  });
  for (let round = 0; round < 200; round++) {
    const first = turns[0]!;
    const asked = first.fetchSize.maxBytes ?? MAX_BYTES;
    const bytes = asked <= storeBytes ? Math.min(asked, 1 << 20) : 0;
    const fetched = [answer(local, 100), ...turns.map((each) => answer(each.fetchSize, each === first ? bytes : 0))];
    adaptFetchSizes(fetched as never, { bytes: bytes + 100, maxBytes: MAX_BYTES, atMs: round * 500 });
    if (bytes === 0) continue;
    first.served++;
    turns.push(turns.shift()!);
  }
  return { local, remote };
}

test('partitions that only wait for their turn keep the full size', () => {
  const { remote } = run(MAX_BYTES);
  expect(remote.map(({ fetchSize }) => fetchSize.maxBytes)).toEqual([undefined, undefined, undefined]);
});

test('a slow store serves every remote partition in most of its turns, and a local one keeps the full size', () => {
  const { local, remote } = run(1 << 20);
  expect(Math.min(...remote.map(({ served }) => served))).toBeGreaterThan(55);
  expect(local.maxBytes).toBeUndefined();
});

test('a store that gives nothing is reported for the remote partitions alone', () => {
  const { local, remote } = run(0);
  const stalls = [local, ...remote.map(({ fetchSize }) => fetchSize)].map((each) => each.describeStall(0) !== undefined);
  expect(stalls).toEqual([false, true, true, true]);
});
