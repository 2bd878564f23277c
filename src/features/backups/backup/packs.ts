/**
 * Writes a backup's blocks into packs, which are objects in the bucket that each hold many blocks. Only a few packs are in memory at once.
 */
import type { ObjectWriter } from '../../../bucket/blocks.ts';
import { newBackupId, packKey } from '../../../bucket/keys.ts';
import type { BackupContext } from './context.ts';
import type { PackRange } from './format.ts';

export const BLOCK_BYTES = 1 << 20;
const PACK_BYTES = 8 << 20;
const CONCURRENT_PUTS = 3;

export type PackContext = Pick<BackupContext, 'clusterId' | 'buckets' | 'environment' | 'signal'>;

/**
 * Collects a backup's blocks in a pack (one object for the bucket), and uploads the pack in the background when it is full. Await each call
 * before making the next. The blocks are stored only once {@link finish} has resolved.
 * @throws The errors of Bucket. After such an error, {@link finish} fails too.
 */
export class PackWriter {
  readonly #context: PackContext;
  readonly #timeMs: number;
  readonly #puts: Promise<unknown>[] = [];
  #open: { readonly name: string; readonly object: ObjectWriter; readonly releases: (() => void)[] } | undefined;

  /** `timeMs` is the time in the backup's id. It goes into the packs' names. */
  constructor(context: PackContext, timeMs: number) {
    this.#context = context;
    this.#timeMs = timeMs;
  }

  /**
   * Adds a block, and resolves with its location. The body is not copied, so it must not change until `release` is called. That never
   * happens if a failed upload may still be reading it.
   */
  async add(body: Uint8Array, release?: () => void): Promise<PackRange> {
    const { clusterId, buckets, environment } = this.#context;
    await this.#untilAtMost(CONCURRENT_PUTS - 1);
    if (this.#open === undefined) {
      const name = newBackupId(this.#timeMs, environment);
      this.#open = { name, object: buckets.own.writer(packKey(clusterId, name)), releases: [] };
    }
    if (release !== undefined) this.#open.releases.push(release);
    const packRange = { pack: this.#open.name, ...this.#open.object.add(body) };
    if (this.#open.object.bytes >= PACK_BYTES) this.#put();
    return packRange;
  }

  /** Adds bytes of any length, in as many blocks as they need. */
  async addSplit(bytes: Uint8Array): Promise<PackRange[]> {
    const packRanges: PackRange[] = [];
    for (let at = 0; at < bytes.length; at += BLOCK_BYTES) packRanges.push(await this.add(bytes.subarray(at, at + BLOCK_BYTES)));
    return packRanges;
  }

  /** Resolves once all blocks are stored. */
  finish(): Promise<void> {
    this.#put();
    return this.#untilAtMost(0);
  }

  #put(): void {
    if (this.#open === undefined) return;
    const { object, releases } = this.#open;
    const put = this.#context.buckets.own.put(object, this.#context.signal).then(({ isSettled }) => {
      if (isSettled) for (const release of releases) release();
    });
    // Avoid an unhandled rejection. The upload is awaited only later, or never if an earlier one fails.
    put.catch(() => undefined);
    this.#puts.push(put);
    this.#open = undefined;
  }

  async #untilAtMost(count: number): Promise<void> {
    while (this.#puts.length > count) {
      await this.#puts[0];
      void this.#puts.shift();
    }
  }
}
