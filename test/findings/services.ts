/** The shop's own programs, so that it has every type of component: a streams application, a queue's worker and a consumer. */
import { type Client, defineTopic, json, string } from 'flotilla/client';
import { defineStreams } from 'flotilla/streams';

export const payments = defineTopic('shop.payments', { key: string(), value: json<{ email: string | null }>() });
export const receipts = defineTopic('shop.receipts', { key: string(), value: string() });

/** `addressOf` is what differs between its releases. */
export function startReceipts(client: Client, addressOf: (email: string | null) => string) {
  const application = defineStreams('shop-receipts', (from) => {
    from
      .stream(payments)
      .mapValues(({ email }) => addressOf(email))
      .to(receipts);
  });
  return application.start(client, { directory: false });
}

function closing(resource: AsyncDisposable, work: () => Promise<void>): AsyncDisposable {
  const ended = work();
  return {
    async [Symbol.asyncDispose]() {
      await resource[Symbol.asyncDispose]();
      await ended;
    },
  };
}

export function startMailer(client: Client): AsyncDisposable {
  const jobs = client.queue(receipts, { group: 'shop-mailer' });
  return closing(jobs, async () => {
    for await (const job of jobs) await (job.value?.includes('@') ? job.ack() : job.reject({ reason: 'The address has no @.' }));
  });
}

export function startLedger(client: Client, book: () => Promise<void>): AsyncDisposable {
  const records = client.subscribe(payments, { group: 'shop-ledger' });
  return closing(records, async () => {
    for await (const _payment of records) await book();
  });
}
