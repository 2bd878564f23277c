import type { Timer } from '../../base/environment.ts';
import type { TopicState } from '../cluster/metadata-cache.ts';
import { ReadEpochs } from './read-epochs.ts';

/** What brings a partition's records: a stream to one broker. */
export interface PartitionStream {
  /** Reads the partition from its fetch offset on, under its generation of now. */
  set(partition: FetchedPartition): void;
  remove(partition: FetchedPartition): void;
}

/** Where a consumer stands in one partition. */
export class FetchedPartition {
  readonly topic: string;
  readonly partition: number;
  /** Names the partition on every stream of the consumer. */
  readonly handle: number;
  topicId: Uint8Array;
  /** The topic id as text. */
  id: string;
  /** The offset of the next record that the application gets; -1: not yet known. */
  position = -1;
  /** Where the stream goes on: past what is buffered. */
  fetchOffset = -1;
  /** Of what was read before {@link fetchOffset}. */
  readonly epochs = new ReadEpochs();
  /** Where reading is to end, when it is to. */
  end = 0;
  /** Raised at each set, so that what a stream sent before can be told apart. */
  generation = 0;
  /** Raised by seek and pause: what was buffered before is dropped. */
  life = 0;
  /** Raised by each seek: the place may have to be asked for, and the last one counts. */
  seeks = 0;
  paused = false;
  stream: PartitionStream | undefined;
  /** To the leader, when that named another replica to read: it says when to read elsewhere. */
  guide: PartitionStream | undefined;
  routing = false;
  retryTimer: Timer | undefined;
  attempt = 0;
  /** The highest high watermark seen; undefined: none yet. */
  highWatermark: number | undefined;

  constructor(topic: Pick<TopicState, 'name' | 'topicId' | 'id'>, partition: number, handle: number) {
    this.topic = topic.name;
    this.topicId = topic.topicId;
    this.id = topic.id;
    this.partition = partition;
    this.handle = handle;
  }

  /** Records between the position and the high watermark; 0: nothing was heard yet. */
  get lag(): number {
    return this.highWatermark === undefined || this.position < 0 ? 0 : Math.max(0, this.highWatermark - this.position);
  }

  /** The topic was created again: another log, of which nothing is known yet. What was buffered of the old one is void. */
  adopt(topic: TopicState): void {
    this.topicId = topic.topicId;
    this.id = topic.id;
    this.highWatermark = undefined;
    this.epochs.clear();
    this.generation++;
    this.life++;
  }

  /** Goes to an offset. */
  moveTo(offset: number): void {
    if (offset !== this.position) this.epochs.clear();
    this.position = offset;
    this.refetch();
  }

  /** What was buffered is void, and comes again. */
  refetch(): void {
    this.fetchOffset = this.position;
    this.epochs.cutAt(this.position);
    this.generation++;
    this.life++;
  }
}
