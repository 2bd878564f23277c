import type { TopicId } from '../../../src/base/ids.ts';
import type { MemberDetails, Subscription } from '../../../src/coordinator/group/state/image.ts';
import { metadataMachine } from '../../../src/metadata/machine.ts';
import type { MetadataRecord } from '../../../src/metadata/records.ts';
import { MetadataStore } from '../../../src/metadata/view.ts';
import { formed, topicRecord } from '../../metadata/arbitrary.ts';

/** Metadata that tests write. */
export class Topics {
  readonly store = new MetadataStore();

  constructor() {
    this.#apply(...formed);
  }

  /** Creates `topic-N` with the given number of partitions. */
  create(number: number, partitions: number): TopicId {
    const record = topicRecord(
      this.store.image,
      number,
      Array.from({ length: partitions }, (_, at) => [at % 3]),
    );
    this.#apply(record);
    return record.topicId;
  }

  grow(topicId: TopicId, more: number): void {
    const { firstReplicaId, disks } = topicRecord(this.store.image, 0, []);
    this.#apply({ type: 'addPartitions', topicId, firstReplicaId, disks, partitions: Array.from({ length: more }, () => [0]) });
  }

  delete(topicId: TopicId): void {
    this.#apply({ type: 'deleteTopic', topicId });
  }

  /** Deletes one topic and creates another in a single entry. */
  replace(topicId: TopicId, number: number, partitions: number): void {
    const each = Array.from({ length: partitions }, () => [0]);
    this.#apply({ type: 'deleteTopic', topicId }, topicRecord(this.store.image, number, each));
  }

  configure(topicId: TopicId): void {
    this.#apply({ type: 'topicConfig', topicId, key: 'retention.ms', value: '1' });
  }

  #apply(...records: MetadataRecord[]): void {
    const { image } = this.store;
    this.store.publish(metadataMachine.apply(image, image.index + 1, records).delta);
  }
}

export function subscription(topics: readonly string[], more: Partial<Subscription> = {}): Subscription {
  return { topics: [...topics].sort(), pattern: '', assignor: '', userData: new Uint8Array(), ...more };
}

export function details(memberId: string, topics: readonly string[], more: Partial<MemberDetails> = {}): MemberDetails {
  return {
    memberId,
    instanceId: '',
    clientId: 'client',
    host: 'host',
    rack: '',
    rebalanceTimeoutMs: 1_000_000,
    sessionTimeoutMs: 10_000,
    subscription: subscription(topics),
    ...more,
  };
}

export { refusalOf } from '../../refusal.ts';
