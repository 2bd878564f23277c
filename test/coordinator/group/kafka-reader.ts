/** Decodes the records of __consumer_offsets by Kafka's schemas, as a lag monitor does. */

class Fields {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes);
  }

  int(size: 2 | 4 | 8): number {
    const bytes = this.take(size);
    return size === 8 ? Number(bytes.readBigInt64BE()) : bytes.readIntBE(0, size);
  }

  string(): string | null {
    const length = this.int(2);
    return length < 0 ? null : this.take(length).toString();
  }

  take(length: number): Buffer {
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  ended<T>(read: T): T {
    if (this.#at !== this.#bytes.length) throw new Error(`read ${this.#at} of ${this.#bytes.length} bytes`);
    return read;
  }
}

/** The key is `GROUP TOPIC PARTITION` for a commit, and `GROUP` for a group's metadata. The value is null for a tombstone. */
export function decoded(record: { readonly key: Uint8Array | null; readonly value: Uint8Array | null }) {
  const k = new Fields(record.key ?? new Uint8Array());
  const isCommit = k.int(2) === 1;
  const key = k.ended(isCommit ? `${k.string()} ${k.string()} ${k.int(4)}` : `${k.string()}`);
  if (record.value === null) return { key, value: null };
  const v = new Fields(record.value);
  if (v.int(2) !== 3) throw new Error('the value is not of version 3');
  return { key, value: v.ended(isCommit ? commitOf(v) : metadataOf(v)) };
}

function commitOf(v: Fields) {
  return { offset: v.int(8), leaderEpoch: v.int(4), metadata: v.string(), committedAtMs: v.int(8) };
}

function metadataOf(v: Fields) {
  const group = { protocolType: v.string(), generation: v.int(4), protocol: v.string(), leader: v.string(), sinceMs: v.int(8) };
  const members = Array.from({ length: v.int(4) }, () => ({
    memberId: v.string(),
    instanceId: v.string(),
    clientId: v.string(),
    host: v.string(),
    rebalanceTimeoutMs: v.int(4),
    sessionTimeoutMs: v.int(4),
    subscription: v.take(v.int(4)).toString(),
    assignment: v.take(v.int(4)).toString(),
  }));
  return { ...group, members };
}
