/** The contract of {@link StateStore}, for both the production store (`level`) and the simulated one. */
import { spawn } from 'node:child_process';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { StateStore } from '../../../src/base/environment.ts';
import { openLevelStore } from '../../../src/platform/state-store.ts';
import { MemoryStateStore } from '../../../src/storage/memory-state-store.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { TemporaryDirectory } from '../../processes.ts';
import { batch, newestOf } from './batches.ts';

const KILLS = 8;
const bytes = (...values: number[]) => Uint8Array.from(values);

/** A store that can be reopened, as after a process restart. */
interface Kept extends Disposable {
  open(): Promise<StateStore>;
}

function level(): Kept {
  const directory = new TemporaryDirectory();
  return { open: () => openLevelStore(directory.join('state')), [Symbol.dispose]: () => directory[Symbol.dispose]() };
}

function memory(): Kept {
  const store = new MemoryStateStore();
  return { open: async () => store, [Symbol.dispose]: () => {} };
}

describe.each([
  ['level', level],
  ['memory', memory],
])('the %s state store', (_, make) => {
  let kept: Kept;
  let store: StateStore;

  beforeEach(async () => {
    kept = make();
    store = await kept.open();
  });
  afterEach(async () => {
    await store.close();
    kept[Symbol.dispose]();
  });

  const keysOf = async (prefix: string) => (await store.entries(prefix)).map(([key]) => key);

  it('starts empty, and returns the last value written', async () => {
    expect(await store.get('a')).toBeUndefined();
    expect(await store.entries('')).toEqual([]);
    await store.write([{ key: 'a', value: bytes(1) }]);
    await store.write([{ key: 'a', value: bytes(2) }]);
    expect(await store.get('a')).toEqual(bytes(2));
    await store.write([{ key: 'a', value: undefined }]);
    expect(await store.get('a')).toBeUndefined();
    await store.write([{ key: 'a', value: undefined }]);
    await store.write([]);
    expect(await store.entries('')).toEqual([]);
  });

  it('applies the operations of a batch in order', async () => {
    await store.write([
      { key: 'a', value: bytes(1) },
      { key: 'a', value: undefined },
      { key: 'b', value: undefined },
      { key: 'b', value: bytes(2) },
    ]);
    expect(await store.entries('')).toEqual([['b', bytes(2)]]);
  });

  it('stores any value, including an empty one, and returns copies', async () => {
    const all = Uint8Array.from({ length: 256 }, (_, at) => at);
    await store.write([
      { key: 'all', value: all },
      { key: 'empty', value: bytes() },
      { key: 'large', value: new Uint8Array(1 << 20).fill(7) },
    ]);
    all.fill(0);
    const got = (await store.get('all')) as Uint8Array;
    expect(got[255]).toBe(255);
    got.fill(0);
    expect((await store.entries('all'))[0]?.[1][255]).toBe(255);
    expect(await store.get('empty')).toEqual(bytes());
    expect((await store.get('large'))?.every((byte) => byte === 7)).toBe(true);
  });

  it('lists the keys with a prefix in UTF-8 byte order', async () => {
    // U+FF5E is below U+1F600 in UTF-8, and above its first half in UTF-16.
    const keys = ['p', 'p/', 'p/1', 'p/10', 'p/2', 'p/é', 'p/～', 'p/😀', 'p/😀/1', 'p0', 'q'];
    await store.write(keys.toReversed().map((key, at) => ({ key, value: bytes(at) })));
    expect(await keysOf('')).toEqual(keys);
    expect(await keysOf('p/')).toEqual(keys.slice(1, 9));
    expect(await keysOf('p/😀')).toEqual(keys.slice(7, 9));
    expect(await keysOf('p/3')).toEqual([]);
  });

  it('keeps all data when it is reopened', async () => {
    for (let n = 1; n <= 100; n++) await store.write(batch(n));
    await store.close();
    store = await kept.open();
    expect(await newestOf(store)).toBe(100);
  });
});

it(`a level store has every acknowledged batch and no partial one after ${KILLS} kills with SIGKILL`, async () => {
  using directory = new TemporaryDirectory();
  const random = new SeededRandom(1);
  const path = directory.join('state');
  let resolved = 0;
  for (let kill = 0; kill < KILLS; kill++) {
    const last = await writeUntilKilled(path, resolved + 1 + random.below(200));
    expect(last).toBeGreaterThan(resolved);
    const store = await openLevelStore(path);
    resolved = await newestOf(store);
    await store.close();
    // The batch that was in flight may or may not be stored.
    expect([last, last + 1]).toContain(resolved);
  }
});

/** Resolves with the last batch that the process reported as written. The process is killed soon after it reports batch `enough`. */
async function writeUntilKilled(path: string, enough: number): Promise<number> {
  const child = spawn(process.execPath, [new URL('writer.ts', import.meta.url).pathname, path], { stdio: ['ignore', 'pipe', 'inherit'] });
  let said = '';
  child.stdout.on('data', (chunk: Buffer) => {
    said += chunk.toString();
    if (lastLineOf(said) >= enough) child.kill('SIGKILL');
  });
  await new Promise((resolve) => child.once('close', resolve));
  return lastLineOf(said);
}

/** Ignores an incomplete last line. */
function lastLineOf(text: string): number {
  return Number(text.slice(0, text.lastIndexOf('\n')).split('\n').at(-1) ?? 0);
}
