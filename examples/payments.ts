/**
 * A fraud check that reads payments from one topic and writes each to one of two others. The key is the card, so the payments of one card
 * are checked sequentially and different cards concurrently. A payment is done when its verdict is durable. If the process dies before
 * that, the payment is checked again.
 *
 *   node examples/payments.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101).
 */
import { connect, defineTopic, json, string } from 'flotilla/client';

interface Payment {
  readonly id: string;
  readonly euros: number;
}

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101' } = process.env;
const MINUTE = 60_000;
const types = { key: string(), value: json<Payment>() };
const payments = defineTopic('payments', types);
const approved = defineTopic('payments.approved', types);
const held = defineTopic('payments.held', types);

await using client = await connect({ bootstrap });
for (const { name } of [payments, approved, held]) await client.admin.createTopic({ name, partitions: 3, ifNotExists: true });
const producer = client.producer();

// Twenty cards pay five times each, ten minutes apart. Two of them are stolen.
const run = Date.now();
const made = Array.from({ length: 100 }, (_, i) => {
  const card = i % 20;
  const turn = Math.floor(i / 20);
  const euros = card === 3 && turn === 4 ? 9_000 : 20 + turn;
  const apart = card === 7 ? 10_000 : 10 * MINUTE;
  return { key: `card-${card}`, value: { id: `${run}-${i}`, euros }, timestamp: run - 60 * MINUTE + turn * apart };
});
await Promise.all(made.map((payment) => producer.send(payments, payment)));

/** The recent payment times of each card. They are lost on restart. To keep them, first read the last few minutes of the topic again. */
const paidAt = new Map<string, readonly number[]>();

function suspicion(euros: number, recent: number): string | undefined {
  if (euros > 5_000) return `${euros} euros at once`;
  return recent >= 3 ? `${recent + 1} payments within a minute` : undefined;
}

const verdicts: string[] = [];
const check = client.subscribe(payments, { group: 'fraud-check' });
await check.run(async ({ key: card, value: payment, timestamp }) => {
  const recent = (paidAt.get(card) ?? []).filter((time) => time > timestamp - MINUTE);
  const reason = suspicion(payment.euros, recent.length);
  // If this send fails, the payment is checked again, so update the state only afterwards.
  await producer.send(reason === undefined ? approved : held, { key: card, value: payment, headers: { reason: reason ?? '' } });
  paidAt.set(card, [...recent, timestamp]);
  // Count only this run's payments. An earlier run may have left some unprocessed.
  if (!payment.id.startsWith(`${run}-`)) return;
  verdicts.push(reason === undefined ? 'approved' : `held: ${card}, ${reason}`);
  if (verdicts.length === made.length) check.stop();
});

console.log(`${verdicts.filter((verdict) => verdict === 'approved').length} of ${made.length} payments approved`);
for (const verdict of verdicts.filter((each) => each !== 'approved').sort()) console.log(verdict);
