import type { BatchHeader, Record } from '../../record/types.ts';
import type { ConsumedBatch } from '../consumer/fetch-buffer.ts';
import { DecodedRecord } from '../topics/decoded-record.ts';
import type { Topic } from '../topics/topic.ts';
import type { OffsetSource } from '../transaction/offsets.ts';
import type { Acknowledgements } from './acknowledgements.ts';
import type { AssignedPartition } from './assigned-partition.ts';

/** A topic by its name or with its types, or topics by a pattern. */
export type SubscribedTopic = string | Topic | RegExp;

/** What a subscription to these topics receives: told apart by `topic`, where they are named literally. */
export type RecordOf<Subscribed extends SubscribedTopic> =
  Subscribed extends Topic<infer Name, infer Key, infer Value, infer _KeyInput, infer _ValueInput>
    ? ReceivedRecord<Key, Value, Name>
    : Subscribed extends string
      ? ReceivedRecord<Uint8Array | null, Uint8Array | null, Subscribed>
      : ReceivedRecord;

/** @internal What acknowledges a record or a batch. */
export interface Receipt {
  readonly partition: AssignedPartition;
  readonly acknowledgements: Acknowledgements;
  readonly first: number;
}

/** A record of a subscription, decoded as its topic's types say. */
export class ReceivedRecord<Key = Uint8Array | null, Value = Uint8Array | null, Name extends string = string> extends DecodedRecord<
  Key,
  Value,
  Name
> {
  readonly #partition: AssignedPartition;
  readonly #acknowledgements: Acknowledgements;

  /** @internal */
  constructor(partition: AssignedPartition, record: Record) {
    super(partition.typed, partition.partition, record);
    this.#partition = partition;
    this.#acknowledgements = partition.acknowledgements;
  }

  /**
   * The record is done: the next commit tells of it, and it does not come again. In any order; what is committed as the group's offset is what has no gap before it.
   * Without effect when it was done already, or when its partition is another's by now, and in a handler of `process`.
   */
  ack(): void {
    if (!this.#partition.isProcessed) this.#partition.acknowledge(this.#acknowledgements, this.offset);
  }

  /** @internal */
  get source(): AssignedPartition {
    return this.#partition;
  }

  /** @internal */
  get offsetSource(): OffsetSource | undefined {
    return this.#partition.offsetSource;
  }

  /** @internal */
  get receipt(): Receipt {
    return { partition: this.#partition, acknowledgements: this.#acknowledgements, first: this.offset };
  }

  /** @internal nobody works on it for now */
  putOff(): void {
    this.#partition.putOff(this.#acknowledgements);
  }

  /** @internal somebody works on it */
  begin(): void {
    // Of where it came from: the partition may have gone elsewhere since.
    this.#acknowledgements.waiting--;
  }
}

/** A record batch of a subscription. */
export class ReceivedBatch implements ConsumedBatch {
  readonly topic: string;
  readonly partition: number;
  readonly #batch: ConsumedBatch;
  readonly #first: number;
  readonly #source: AssignedPartition;
  readonly #acknowledgements: Acknowledgements;

  /** @internal */
  constructor(source: AssignedPartition, batch: ConsumedBatch, first: number) {
    this.topic = source.topic;
    this.partition = source.partition;
    this.#source = source;
    this.#acknowledgements = source.acknowledgements;
    this.#batch = batch;
    this.#first = first;
  }

  get header(): BatchHeader {
    return this.#batch.header;
  }

  /** The batch's bytes: Kafka's RecordBatch v2. */
  get bytes(): Uint8Array {
    return this.#batch.bytes;
  }

  /** Its records from the position on, decoded anew at each read. */
  get records(): readonly Record[] {
    return this.#batch.records;
  }

  /** @internal */
  get offsetSource(): OffsetSource | undefined {
    return this.#source.offsetSource;
  }

  /** @internal */
  get receipt(): Receipt {
    return { partition: this.#source, acknowledgements: this.#acknowledgements, first: this.#first };
  }

  /** All of it is done; see {@link ReceivedRecord.ack}. */
  ack(): void {
    this.#source.acknowledge(this.#acknowledgements, this.#first);
  }
}
