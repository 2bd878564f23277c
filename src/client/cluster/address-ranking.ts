/**
 * Decides in which order a client tries its brokers' addresses, for requests that any broker can answer. The order rotates, which spreads
 * the requests. An address is unresponsive if its last request got no response, and foreign if it answered for another cluster. Both marks
 * last until the address returns this cluster's metadata, or is no longer known. The class makes no calls of its own.
 */
export class AddressRanking {
  readonly #known: () => readonly string[];
  /** The addresses that did not respond to their last request. The value is true while a probe is in flight. */
  readonly #unresponsive = new Map<string, boolean>();
  /** The addresses whose last response came from another cluster. */
  readonly #foreign = new Set<string>();
  /** The address that last answered a call. */
  #responded: string | undefined;
  #next = 0;

  /** @param known Returns the current addresses, which may contain duplicates. */
  constructor(known: () => readonly string[]) {
    this.#known = known;
  }

  /** Returns all addresses. Each call rotates the list by one, to spread the load. Unresponsive addresses come last. */
  all(): string[] {
    const known = [...new Set(this.#known())];
    const start = this.#next++ % known.length;
    const all = [...known.slice(start), ...known.slice(0, start)];
    for (const address of this.#unresponsive.keys()) if (!all.includes(address)) this.#unresponsive.delete(address);
    for (const address of this.#foreign) if (!all.includes(address)) this.#foreign.delete(address);
    const isSilent = (address: string) => this.#unresponsive.has(address);
    return [...all.filter((address) => !isSilent(address)), ...all.filter(isSilent)];
  }

  /** Like {@link all}, but leaves out the brokers of another cluster, unless there are no others. */
  ofOwnCluster(): string[] {
    const all = this.all();
    const own = all.filter((address) => !this.#foreign.has(address));
    return own.length > 0 ? own : all;
  }

  /** Like {@link ofOwnCluster}, but starts with the address that last answered a call, because a hung broker uses up much of a timeout. */
  forCalls(): string[] {
    const all = this.ofOwnCluster();
    const answered = this.#responded;
    return answered !== undefined && all.includes(answered) ? [answered, ...all.filter((address) => address !== answered)] : all;
  }

  callAnswered(address: string): void {
    this.#responded = address;
  }

  callUnanswered(address: string): void {
    if (this.#responded === address) this.#responded = undefined;
    this.markUnresponsive(address);
  }

  /** Records that an address has returned this cluster's metadata, so it no longer counts as unresponsive or as part of another cluster. */
  metadataReceived(address: string): void {
    this.#unresponsive.delete(address);
    this.#foreign.delete(address);
    this.#responded ??= address;
  }

  markUnresponsive(address: string): void {
    this.#unresponsive.getOrInsert(address, false);
  }

  isForeign(address: string): boolean {
    return this.#foreign.has(address);
  }

  markForeign(address: string): void {
    this.#foreign.add(address);
  }

  /**
   * Starts `probe` for each unresponsive address that has no probe in flight, so that the address is used again when it recovers. Otherwise
   * the client could stay with a broker that responds but is cut off from the cluster, and never learn of a new leader.
   */
  probeUnresponsive(probe: (address: string) => Promise<void>): void {
    for (const [address, isProbing] of this.#unresponsive) {
      if (isProbing) continue;
      this.#unresponsive.set(address, true);
      probe(address).catch(() => {
        if (this.#unresponsive.has(address)) this.#unresponsive.set(address, false);
      });
    }
  }
}
