/** The streams application of the stored clusters. It is written against the modules of the release that runs it. */
import type * as Sdk from '../../../src/client/index.ts';
import type * as Streams from '../../../src/streams/index.ts';

export const LARGE_AMOUNT = 50;

export function defineApplication({ defineTopic, json, string }: typeof Sdk, { defineStreams }: typeof Streams) {
  const topicOf = (name: string) => defineTopic(name, { key: string(), value: json<{ amount: number }>() });
  return defineStreams('ledger', (from) => {
    const payments = from.stream(topicOf('payments'));
    payments.to(topicOf('ledger-copies'));
    return {
      byCustomer: payments.groupByKey().count('by-customer'),
      bySize: payments.groupBy(({ amount }) => (amount >= LARGE_AMOUNT ? 'large' : 'small')).count('by-size'),
    };
  });
}
