/** The records that a task has written since its last commit. */
import { type PackedRecord, PackedRecords, type Slabs } from '../../base/packed-records.ts';
import type { Output } from '../topology/node.ts';

export type PackedOutput = PackedRecord<Output> & Pick<Output, 'typed'>;

/** What a typed record holds besides its bytes, roughly. */
const TYPED_BYTES = 300;

export class Outputs implements Iterable<PackedOutput> {
  readonly packed: PackedRecords<Output>;
  /** By the index of their record. */
  readonly #typed = new Map<number, NonNullable<Output['typed']>>();
  #count = 0;

  constructor(slabs: Slabs) {
    this.packed = new PackedRecords(slabs);
  }

  /** About how much memory they hold. */
  get bytes(): number {
    return this.packed.weight + this.#typed.size * TYPED_BYTES;
  }

  add(output: Output): void {
    if (output.typed !== undefined) this.#typed.set(this.#count, output.typed);
    this.#count++;
    this.packed.add(output);
  }

  [Symbol.iterator](): Iterator<PackedOutput> {
    return this.#typed.size === 0 ? this.packed[Symbol.iterator]() : this.#withTypes();
  }

  *#withTypes(): Generator<PackedOutput> {
    let index = 0;
    for (const record of this.packed) {
      const typed = this.#typed.get(index++);
      yield typed === undefined ? record : { ...record, typed };
    }
  }
}
