/** Transaction cases that need no known producer id, since each cluster assigns its own. */
import { addOffsetsToTxn } from '../../../../src/kafka/api/add-offsets-to-txn.ts';
import { addPartitionsToTxn } from '../../../../src/kafka/api/add-partitions-to-txn.ts';
import { describeTransactions } from '../../../../src/kafka/api/describe-transactions.ts';
import { endTxn } from '../../../../src/kafka/api/end-txn.ts';
import { findCoordinator } from '../../../../src/kafka/api/find-coordinator.ts';
import { initProducerId } from '../../../../src/kafka/api/init-producer-id.ts';
import { listTransactions } from '../../../../src/kafka/api/list-transactions.ts';
import { txnOffsetCommit } from '../../../../src/kafka/api/txn-offset-commit.ts';
import { writeTxnMarkers } from '../../../../src/kafka/api/write-txn-markers.ts';
import { type Case, type CaseContext, requestCase } from '../case.ts';

const idOf = (asked: CaseContext) => asked.topic('an-id');
const topicOf = (asked: CaseContext) => `${asked.topic('a-topic')}-4`;
const never = (asked: CaseContext) => asked.topic('never');
const stranger = (asked: CaseContext) => ({ transactionalId: idOf(asked), producerId: 987_654_321, producerEpoch: 0 });

const starting = (what: string, transactionTimeoutMs: number, id = idOf): Case =>
  requestCase(initProducerId, what, (asked) => ({ transactionalId: id(asked), transactionTimeoutMs }));

const adding = (what: string, ...topics: ((asked: CaseContext) => string)[]): Case =>
  requestCase(addPartitionsToTxn, what, (asked) => ({
    v3AndBelowTransactionalId: idOf(asked),
    v3AndBelowProducerId: stranger(asked).producerId,
    v3AndBelowProducerEpoch: 0,
    v3AndBelowTopics: topics.map((topic) => ({ name: topic(asked), partitions: [0] })),
  }));

const committing = (what: string, topic: (asked: CaseContext) => string): Case =>
  requestCase(txnOffsetCommit, what, (asked) => ({
    ...stranger(asked),
    groupId: asked.topic('a-group-of-transactions'),
    topics: [{ name: topic(asked), partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }],
  }));

const listing = (what: string, stateFilters: readonly string[], pattern = (asked: CaseContext) => `${idOf(asked)}.*`): Case => ({
  ...requestCase(listTransactions, what, (asked) => ({ stateFilters, producerIdFilters: [], transactionalIdPattern: pattern(asked) })),
  // Earlier versions have no pattern, and would list the ids of earlier runs.
  since: 2,
});

export const transactions: readonly Case[] = [
  {
    ...requestCase(findCoordinator, 'a transactional id', (asked) => ({ keyType: 1, key: idOf(asked), coordinatorKeys: [idOf(asked)] })),
    since: 1,
  },
  starting('a transactional id', 60_000),
  starting('an empty transactional id', 60_000, () => ''),
  starting('a timeout of 0', 0),
  starting('a timeout of a day', 86_400_000),
  adding('another producer id', topicOf),
  adding('a topic that there is not', topicOf, never),
  requestCase(addOffsetsToTxn, 'another producer id', (asked) => ({ ...stranger(asked), groupId: asked.topic('a-group') })),
  committing('another producer id', topicOf),
  committing('a topic that there is not', never),
  requestCase(endTxn, 'another producer id', (asked) => ({ ...stranger(asked), committed: true })),
  requestCase(endTxn, 'an id that there is not', (asked) => ({ ...stranger(asked), transactionalId: never(asked), committed: false })),
  requestCase(describeTransactions, 'an id, and one that there is not', (asked) => ({ transactionalIds: [idOf(asked), never(asked)] })),
  listing('all states', []),
  listing('a state, and one that there is not', ['Empty', 'Sleeping']),
  listing('another state', ['Ongoing']),
  listing('a pattern that is none', [], () => '('),
  requestCase(writeTxnMarkers, 'a topic that there is not', (asked) => ({
    markers: [
      { ...stranger(asked), transactionResult: false, coordinatorEpoch: 0, topics: [{ name: never(asked), partitionIndexes: [0] }] },
    ],
  })),
];
