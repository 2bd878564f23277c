/** Tests which transactions a health assessment reports, with which severity and advice. */
import { expect, it } from 'vitest';
import type { TransactionDescription } from '../../../src/client/admin/transactions.ts';
import { assessHealth } from '../../../src/client/health/health.ts';
import type { HeldPartitionReport } from '../../../src/client/health/reports.ts';
import { cluster, orders, topicOf } from './fixtures.ts';

const held = (ageMs: number, more: Partial<HeldPartitionReport> = {}) => ({
  group: 'orders/0',
  producerId: 7,
  ageMs,
  recordsBehind: 12,
  ...more,
});
const open = (ageMs: number, more: Partial<TransactionDescription> = {}): TransactionDescription => ({
  transactionalId: 'billing',
  producerId: 7,
  epoch: 0,
  state: 'ongoing',
  timeoutMs: 60_000,
  startedAt: 0,
  ageMs,
  coordinator: 2,
  partitions: [{ topic: 'orders', partition: 0, awaitsMarker: false }],
  ...more,
});

function assess(heldPartitions: readonly HeldPartitionReport[], transactions: readonly TransactionDescription[], leaderless = '') {
  const report = cluster({
    topics: [orders, topicOf('__transaction_state', [[1, 2, 3]])],
    report: (id) => (id === 1 ? { heldPartitions } : {}),
    replica: ({ group }) => (group === leaderless ? { leader: 0 } : {}),
  });
  const { status, findings } = assessHealth({ ...report, transactions });
  return { status, findings: findings.filter(({ kind }) => kind.startsWith('transaction-')) };
}

it('a short transaction is not reported', () => {
  expect(assess([held(9_999)], [open(9_999)])).toEqual({ status: 'healthy', findings: [] });
});

it('a long transaction within its timeout is a notice, with the blocked records and advice to wait or abort', () => {
  expect(assess([held(40_000), held(100, { group: 'orders/2', recordsBehind: 30 })], [open(42_000)])).toEqual({
    status: 'healthy',
    findings: [
      {
        kind: 'transaction-open',
        severity: 'notice',
        count: 1,
        message: '1 transaction has been open for 10 s or more. Consumers with read_committed are waiting for it.',
        named: ["'billing' (open for 42 s; 42 records behind it in orders/2 and 1 more partition)"],
        remedy: 'Wait for its producer, or 18 s for its timeout. If the producer is gone, run `flotilla txn abort billing` to end it now.',
      },
    ],
  });
});

it('a transaction is stuck once its coordinator is 10 s late', () => {
  expect(assess([held(69_999)], [open(69_999)]).status).toBe('healthy');
  expect(assess([held(70_000)], [open(70_000)])).toMatchObject({
    status: 'degraded',
    findings: [{ kind: 'transaction-stuck', remedy: expect.stringContaining('Broker 2 should have aborted it after 60 s') }],
  });
});

it('names the partition that cannot take the marker, and never advises aborting a committing transaction', () => {
  const committing = open(20_000, { state: 'committing', partitions: [{ topic: 'orders', partition: 1, awaitsMarker: true }] });
  expect(assess([], [committing], 'orders/1').findings).toMatchObject([
    {
      kind: 'transaction-stuck',
      named: ["'billing' (open for 20 s in orders/1)"],
      remedy: expect.stringContaining('orders/1 has no leader'),
    },
  ]);
  expect(assess([], [committing]).findings).toMatchObject([{ kind: 'transaction-open', remedy: expect.stringContaining('txn describe') }]);
});

it('names the producer if no coordinator reports the id, and names a leaderless coordinator partition', () => {
  const named = ['producer 7 (open for 5 min; 12 records behind it in orders/0)'];
  expect(assess([held(300_000)], [])).toMatchObject({ status: 'healthy', findings: [{ kind: 'transaction-open', named }] });
  expect(assess([held(300_000)], [], '__transaction_state/0').findings).toMatchObject([
    { kind: 'transaction-stuck', named, remedy: expect.stringContaining('__transaction_state/0') },
  ]);
});

it("does not advise aborting the producer's next transaction", () => {
  expect(assess([held(30_000)], [open(5)]).findings[0]?.remedy).not.toContain('txn abort');
});

it('names the ten oldest, counts all, and advises on the oldest', () => {
  const many = Array.from({ length: 12 }, (_, at) => open(20_000 + at, { transactionalId: `t${at}`, producerId: at }));
  const [finding] = assess([], many).findings;
  expect(finding).toMatchObject({ count: 12, remedy: expect.stringMatching(/^The oldest is 't11'\. .*txn abort t11`/) });
  expect(finding?.named).toHaveLength(10);
});

it.each([
  ['a b', "'a b'"],
  ["it's $(x)", "'it'\\''s $(x)'"],
  ['--json', '-- --json'],
  ["a\x1b[2J'\\\u009b\n", "$'a\\x1B[2J\\'\\\\\\xC2\\x9B\\x0A'"],
])('quotes the id %j for a shell', (transactionalId, word) => {
  const [finding] = assess([], [open(20_000, { transactionalId })]).findings;
  expect(finding?.remedy).toContain(`\`flotilla txn abort ${word}\``);
  expect(`${finding?.remedy}${finding?.named}`).not.toMatch(/\p{Cc}/u);
});
