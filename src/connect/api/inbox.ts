/** For a source whose client library pushes messages. */

export interface Pausable {
  pause(): unknown;
  resume(): unknown;
}

/** A small inbox lets its items die young, which spares the garbage collector. */
const MAX_BYTES = 64 << 10;
/** What an item costs in memory, besides its bytes. */
const OVERHEAD = 200;

/** What has arrived on a socket and is not yet handled. It stops reading while it has 64 KiB, so the server has to wait. */
export class Inbox<Item> {
  readonly #socket: Pausable | undefined;
  #items: Item[] = [];
  #bytes = 0;
  #end: { readonly error: unknown } | undefined;
  #waiting: (() => void) | undefined;

  /** Without a socket, the protocol must limit what the server sends. */
  constructor(socket?: Pausable) {
    this.#socket = socket;
  }

  get isFull(): boolean {
    return this.#bytes >= MAX_BYTES;
  }

  add(item: Item, bytes: number): void {
    if (this.#end !== undefined) return;
    this.#items.push(item);
    this.#bytes += bytes + OVERHEAD;
    if (this.isFull) this.#socket?.pause();
    this.wake();
  }

  /** The items that have arrived are still delivered, and then the error if there is one. */
  end(error?: unknown): void {
    this.#end ??= { error };
    this.wake();
  }

  /** Makes a reader that waits get an empty batch. */
  wake(): void {
    this.#waiting?.();
    this.#waiting = undefined;
  }

  /** Yields all that has arrived, in batches of at most `size` items. */
  async *batches(size: number): AsyncGenerator<Item[]> {
    while (this.#items.length > 0 || this.#end === undefined) {
      if (this.#items.length === 0) await new Promise<void>((resolve) => (this.#waiting = resolve));
      const items = this.#items;
      this.#items = [];
      this.#bytes = 0;
      this.#socket?.resume();
      for (let at = 0; at === 0 || at < items.length; at += size) yield items.slice(at, at + size);
    }
    if (this.#end.error !== undefined) throw this.#end.error;
  }
}
