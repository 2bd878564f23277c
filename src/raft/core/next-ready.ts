import type { EntriesReadRequest, Message, ReadState, Ready, SnapshotSendRequest } from './types.ts';

/** Collects the output for the next Ready, apart from the log. */
export class NextReady {
  messages: Message[] = [];
  afterPersist: Message[] = [];
  reads: EntriesReadRequest[] = [];
  snapshots: SnapshotSendRequest[] = [];
  readStates: ReadState[] = [];

  get isEmpty(): boolean {
    const { messages, afterPersist, reads, snapshots, readStates } = this;
    return messages.length + afterPersist.length + reads.length + snapshots.length + readStates.length === 0;
  }

  get carriesEntries(): boolean {
    return this.messages.some((message) => 'entries' in message && message.entries.length > 0);
  }

  /**
   * Queues a message that must wait for persistence. Only the last of consecutive acknowledgements is kept, because it implies the others.
   */
  afterPersisted(message: Message): void {
    const last = this.afterPersist.at(-1);
    if (
      message.type === 'appendResponse' &&
      last?.type === 'appendResponse' &&
      !message.rejected &&
      !last.rejected &&
      last.to === message.to &&
      last.term === message.term &&
      last.matchIndex <= message.matchIndex
    ) {
      this.afterPersist[this.afterPersist.length - 1] = message;
    } else {
      this.afterPersist.push(message);
    }
  }

  /** Returns everything collected. If there is nothing to persist, no write is in flight either, so no message needs to be held back. */
  take(persists: boolean): Pick<Ready, 'messages' | 'afterPersist' | 'reads' | 'snapshots' | 'readStates'> {
    const { messages, afterPersist, reads, snapshots, readStates } = this;
    this.messages = [];
    this.afterPersist = [];
    this.reads = [];
    this.snapshots = [];
    this.readStates = [];
    const held = persists || afterPersist.length === 0;
    return {
      messages: held ? messages : messages.concat(afterPersist),
      afterPersist: held ? afterPersist : [],
      reads,
      snapshots,
      readStates,
    };
  }
}
