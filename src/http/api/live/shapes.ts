/** The JSON schemas of the rates and lags that the console's live feeds send, and that the matching GET endpoints return. */
import * as v from 'valibot';
import { groupDescription, groupSummary } from '../admin/groups.ts';
import * as s from '../admin/shapes.ts';

const figures = v.array(v.nullable(v.number()));
const history = (columns: string) =>
  s.noted(
    v.array(figures),
    `Each row has the time (milliseconds since the epoch), ${columns}. The rows cover the samples of the last hour.`,
  );
const silent = s.noted(s.numbers, 'Brokers that did not answer. Their partitions and groups are missing.');

const lag = {
  lag: s.noted(s.maybeNumber, 'The number of unprocessed offsets. Not set if unknown.'),
  lagMs: s.noted(s.maybeNumber, 'The age of the oldest unprocessed record. Not set if unknown.'),
};
const trend = s.noted(figures, 'The lag in seconds in the latest samples. Empty if there was no lag.');
const load = {
  sizeBytes: s.noted(v.number(), 'The size of one replica of each partition, with the records that are only in the store.'),
  records: s.noted(v.number(), 'The number of offsets between the log starts and ends.'),
  producedBytes: s.noted(v.number(), 'This field and the next two are averages per second over about the last minute.'),
  producedRecords: v.number(),
  fetchedBytes: v.number(),
};

const groupLag = v.object({
  ...groupSummary.entries,
  ...lag,
  trend,
  topics: s.noted(s.strings, 'The first 10 topics in which the group has offsets.'),
});
const topicLoad = v.object({ topic: v.string(), ...load, trend: s.noted(figures, '`producedBytes` in the latest samples.') });

export const groupLags = v.object({ groups: v.array(groupLag), silent });
export const topicLoads = v.object({ topics: s.noted(v.array(topicLoad), 'The topics that hold records.'), silent });
export const overview = v.object({
  ...load,
  singleCopies: s.noted(v.number(), 'Partitions that hold records and have only one replica.'),
  groups: v.number(),
  groupsBehind: s.noted(v.number(), 'Groups whose oldest waiting record is older than 10 seconds.'),
  groupsUnknown: s.noted(v.number(), 'Groups whose lag in time is not known.'),
  furthestBehind: v.array(groupLag),
  busiest: s.noted(v.array(topicLoad), 'Sorted by `producedBytes`, then by size.'),
  history: history('`producedBytes`, `fetchedBytes`, `producedRecords`, and the largest `lagMs`'),
  silent,
});
export const topicRates = v.object({
  ...load,
  history: history('`producedBytes`, `fetchedBytes`, `producedRecords`, `sizeBytes`'),
  silent,
});

const partitionLag = v.object({
  topic: v.string(),
  partition: v.number(),
  committed: s.maybeNumber,
  movedAt: s.noted(s.maybeNumber, 'When this offset was committed, in milliseconds since the epoch.'),
  start: s.maybeNumber,
  end: s.maybeNumber,
  lastStableOffset: s.maybeNumber,
  member: s.maybeString,
  ...lag,
  trend,
});
const reason = v.object({
  kind: v.string(),
  message: v.string(),
  remedy: v.string(),
  at: s.noted(
    v.optional(v.object({ topic: v.string(), partition: v.number(), offset: s.maybeNumber })),
    'The worst partition of this kind.',
  ),
});
export const groupProgress = v.object({
  ...v.omit(groupDescription, ['offsets', 'partitions']).entries,
  ...lag,
  partitions: v.array(partitionLag),
  reasons: s.noted(v.array(reason), 'Why the group is stuck or lagging. Empty if there is no problem.'),
  history: history('`lag`, `lagMs`'),
});

export type GroupLag = v.InferOutput<typeof groupLag>;
export type GroupLags = v.InferOutput<typeof groupLags>;
/** One topic's size and its rates of produced and fetched data, with their recent trend. */
export type TopicLoad = v.InferOutput<typeof topicLoad>;
export type TopicLoads = v.InferOutput<typeof topicLoads>;
/** The figures for the console's overview page. */
export type Overview = v.InferOutput<typeof overview>;
export type TopicRates = v.InferOutput<typeof topicRates>;
export type PartitionLag = v.InferOutput<typeof partitionLag>;
/** An explanation of why a consumer group is stuck or lagging. */
export type Reason = v.InferOutput<typeof reason>;
/** One consumer group's members, the lag of each of its partitions, and the reasons for the lag. */
export type GroupProgress = v.InferOutput<typeof groupProgress>;
