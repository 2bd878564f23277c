/** DescribeLogDirs: the replicas on this broker's disk. */
import { describeLogDir } from '../../broker/operations/health/log-dirs.ts';
import { defineApi } from '../api.ts';
import { NO_ERROR } from '../errors.ts';
import { boolean, int16, int32, int64, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

const partition = struct({ partitionIndex: int32, partitionSize: int64, offsetLag: int64, isFutureKey: boolean });

const directory = struct({
  errorCode: int16,
  logDir: string,
  topics: array(struct({ name: string, partitions: array(partition) })),
  totalBytes: from(4, int64, -1),
  usableBytes: from(4, int64, -1),
  isCordoned: from(5, boolean),
});

export const describeLogDirs = defineApi({
  key: 35,
  name: 'DescribeLogDirs',
  versions: [1, 5],
  flexibleSince: 2,
  request: struct({ topics: nullable(array(struct({ topic: string, partitions: array(int32) }))) }),
  response: struct({ throttleTimeMs: from(0, int32), errorCode: from(3, int16), results: array(directory) }),
  handle: ({ topics }, { operations, caller }) => {
    const requested = topics?.flatMap(({ topic, partitions }) => partitions.map((number) => ({ topic, partition: number })));
    const { path, totalBytes, usableBytes, replicas } = describeLogDir(operations, caller, requested ?? null);
    const byTopic = Map.groupBy(replicas, ({ topic }) => topic);
    const shown = Array.from(byTopic, ([name, some]) => ({
      name,
      partitions: some.map(({ partition: partitionIndex, sizeBytes: partitionSize }) => ({
        partitionIndex,
        partitionSize,
        offsetLag: 0,
        isFutureKey: false,
      })),
    }));
    return { errorCode: NO_ERROR, results: [{ errorCode: NO_ERROR, logDir: path, topics: shown, totalBytes, usableBytes }] };
  },
  refuse: ({ errorCode }) => ({ errorCode, results: [] }),
});
