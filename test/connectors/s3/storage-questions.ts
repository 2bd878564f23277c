/** The answers that all stores of files have in common. */
import type { SinkQuestions } from '../questions.ts';

export const STORAGE_SINK: Pick<SinkQuestions, 'proof' | 'history' | 'values'> = {
  proof: {
    before: { 'flush.size': 10, 'rotate.schedule.interval.ms': -1 },
    after: { 'partitioner.class': 'DailyPartitioner' },
    sameKey: 'all',
  },
  history: { fails: /earlier topic of the same name/ },
  values: {},
};

/** Names the files of a directory. After `replace`, the same names get other content. */
export function fileNames(directory: string) {
  let count = 0;
  return {
    next: () => `${directory}/${count++}.json`,
    replace() {
      count = 0;
    },
  };
}
