/** The anomalies found in a history, by kind. */

/** The anomalies of jepsen.tests.kafka come first, then violations of Flotilla's additional guarantees. */
export const ANOMALIES = [
  'inconsistent-offsets',
  'lost-write',
  'unseen',
  'duplicate',
  'aborted-read',
  'precommitted-read',
  'nonmonotonic-poll',
  'int-nonmonotonic-poll',
  'poll-skip',
  'int-poll-skip',
  'nonmonotonic-send',
  'int-nonmonotonic-send',
  'G1c',
  'torn-transaction',
  'fenced-commit',
  'hanging-transaction',
  'unprocessed',
  'processed-twice',
  'key-order',
  'never-sent',
  'start-regressed',
  'end-regressed',
  'stable-regressed',
  'commit-regressed',
  'two-owners',
  'two-leaders',
  'lost-key',
  'old-value',
  'topic-not-linearizable',
  'undelivered',
  'lost-change',
  'not-running',
] as const;
export type Anomaly = (typeof ANOMALIES)[number];

/** Explains each anomaly for readers who do not know Jepsen's taxonomy. */
export const MEANING: Readonly<Record<Anomaly, string>> = {
  'inconsistent-offsets': 'one offset holds two values',
  'lost-write': 'acknowledged, but skipped by all readers',
  unseen: 'acknowledged, but never read, although readers had enough time',
  duplicate: 'one value at two offsets',
  'aborted-read': 'read, although its send or transaction certainly failed',
  'precommitted-read': 'a write was read before its transaction asked to commit',
  'nonmonotonic-poll': 'a poll began at or before the end of the previous one',
  'int-nonmonotonic-poll': 'offsets do not ascend within a poll',
  'poll-skip': 'records were skipped between two polls',
  'int-poll-skip': 'records were skipped within a poll',
  'nonmonotonic-send': 'a later send of one producer got a lower offset',
  'int-nonmonotonic-send': 'the same within one transaction',
  G1c: 'transactions read from each other in a cycle',
  'torn-transaction': 'some writes of a transaction were read, and others are missing',
  'fenced-commit': 'a producer committed after another had taken its transactional id',
  'hanging-transaction': 'the last stable offset stays below the high watermark after all timeouts',
  unprocessed: 'an input is missing from the output',
  'processed-twice': 'an input is in the output twice',
  'key-order': 'the output has the records of a key in a different order than the input',
  'never-sent': 'read, although nobody sent it',
  'start-regressed': 'the start of a log went back',
  'end-regressed': 'the reported end of a log was below records that were known to be in it',
  'stable-regressed': 'the last stable offset of a log went back',
  'commit-regressed': "a group's offset went back without a commit that explains it",
  'two-owners': 'two members of a group owned one partition in one epoch',
  'two-leaders': 'a partition had two leaders in one epoch',
  'lost-key': 'the newest value of a key is gone from a compacted topic',
  'old-value': 'an overwritten or deleted value of a key is back',
  'topic-not-linearizable': 'the responses to calls that create, change and delete a topic contradict each other',
  undelivered: "a record is missing from a sink's file",
  'lost-change': 'a connector has a setting or a state that an acknowledged change had replaced, or that nobody gave it',
  'not-running': 'a connector or one of its tasks does not run after all faults were healed',
};

/** Locates an anomaly, so that nearby operations can be shown. */
export interface AnomalyLocation {
  readonly partition?: number;
  readonly offset?: number;
  readonly value?: string;
}

export interface Evidence extends AnomalyLocation {
  readonly anomaly: Anomaly;
  readonly text: string;
}

/** The number of examples kept per kind. All occurrences are counted. */
const MOST_EVIDENCE = 10;

export class Findings {
  readonly counts = Object.fromEntries(ANOMALIES.map((name) => [name, 0])) as Record<Anomaly, number>;
  readonly evidence: Evidence[] = [];

  found(anomaly: Anomaly, text: string, place: AnomalyLocation = {}): void {
    this.counts[anomaly]++;
    if (this.counts[anomaly] <= MOST_EVIDENCE) this.evidence.push({ anomaly, text, ...place });
  }
}
