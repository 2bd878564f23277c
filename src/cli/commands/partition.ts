/** `flotilla partition recover TOPIC/PARTITION … | --all-offline`. */
import { createInterface } from 'node:readline';
import { concurrently } from '../../base/concurrently.ts';
import { messageOf } from '../../base/errors.ts';
import type { Admin, RecoveryCandidate, RecoveryPlan } from '../../client/index.ts';
import { Failure, UsageError } from '../failures.ts';
import { count, integerText } from '../output/format.ts';
import { table } from '../output/table.ts';
import type { Call, Session } from '../session.ts';

/** The number of partitions that are recovered concurrently. */
const MAX_CONCURRENT_RECOVERIES = 16;
/** With more partitions than this, each gets one line instead of a table of its replicas. */
const MAX_SHOWN_IN_DETAIL = 3;

export interface RecoverOptions {
  readonly acceptDataLoss?: boolean;
  readonly allOffline?: boolean;
  readonly from?: number;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly force?: boolean;
}

interface Result {
  readonly plan: RecoveryPlan;
  readonly error: string | undefined;
}

export async function recoverPartitions(session: Session, names: readonly string[], options: RecoverOptions): Promise<void> {
  const { allOffline = false, from, acceptDataLoss = false, dryRun = false, force = false } = options;
  if (allOffline === names.length > 0) throw new UsageError('Give either TOPIC/PARTITION … or --all-offline.');
  await using client = await session.connect();
  const { admin } = client;
  const plans = allOffline ? await offline(admin, from, session.call) : await plansFor(admin, names, from, session.call);
  if (dryRun || !acceptDataLoss || plans.length === 0) return await showOnly(session, plans, acceptDataLoss || dryRun);
  if (!session.json) await show(session, plans);
  const due = plans.filter(({ survivor, needless }) => survivor !== undefined && (needless === undefined || force));
  if (due.length > 0 && options.yes !== true && !(await agrees(session, due))) throw new Failure('Nothing was changed.');
  const results = await recoverAll(admin, plans, force, session.call);
  if (session.json) await session.out.json(results.map(({ plan, error }) => ({ ...plan, recovered: error === undefined, error })));
  else for (const result of results) await session.out.line(resultText(result));
  const failed = results.filter(({ error }) => error !== undefined).length;
  if (failed > 0) throw new Failure(`${count(failed, 'partition')} ${failed === 1 ? 'was' : 'were'} not recovered.`);
}

function plansFor(admin: Admin, names: readonly string[], from: number | undefined, call: Call): Promise<RecoveryPlan[]> {
  return Promise.all([...new Set(names)].map((name) => admin.planRecovery(name, { ...call, from })));
}

async function offline(admin: Admin, from: number | undefined, call: Call): Promise<RecoveryPlan[]> {
  const plans: RecoveryPlan[] = [];
  for await (const plan of admin.planRecoveries(call)) plans.push(plan);
  return from === undefined
    ? plans
    : plansFor(
        admin,
        plans.map(({ group }) => group),
        from,
        call,
      );
}

async function showOnly(session: Session, plans: readonly RecoveryPlan[], isRequested: boolean): Promise<void> {
  if (session.json) await session.out.json(plans);
  else if (plans.length === 0) session.note('There is nothing to recover: every partition has a majority of its replicas.');
  else await show(session, plans);
  if (isRequested || plans.length === 0) return;
  if (plans.every(({ needless }) => needless !== undefined)) throw new Failure('Nothing was changed.');
  throw new Failure('Nothing was changed. Add --accept-data-loss if the missing brokers will never come back.');
}

async function show(session: Session, plans: readonly RecoveryPlan[]): Promise<void> {
  if (plans.length > MAX_SHOWN_IN_DETAIL) {
    const rows = plans.map(({ group, survivor, replicas, needless }) => [
      group,
      survivor?.brokerId ?? '-',
      survivor === undefined ? '-' : integerText(survivor.endOffset),
      survivor?.log ?? '-',
      replicas.flatMap(({ brokerId, endOffset }) => (endOffset === undefined ? brokerId : [])).join(','),
      needless ?? '',
    ]);
    return void (await session.out.line(
      table(['PARTITION', 'SURVIVOR', 'ENDS AT OFFSET', 'LOG', 'MISSING', 'WHY NOT NEEDED'], rows, session.colour),
    ));
  }
  for (const plan of plans) {
    const { group, replicas, survivor, loss, needless } = plan;
    await session.out.line(table(['BROKER', 'LOG', 'ENDS AT OFFSET', 'LAST TERM', 'PROBLEM'], replicas.map(rowOf), session.colour));
    if (needless !== undefined) await session.out.line(`${group} needs no recovery: ${needless}`);
    else if (survivor === undefined) await session.out.line(`${group} cannot be recovered: none of the available replicas can be used`);
    else await session.out.line(`${group} would be recovered from broker ${survivor.brokerId}, at offset ${survivor.endOffset}`);
    for (const each of survivor === undefined ? [] : loss) await session.out.line(`- ${each}`);
  }
}

function rowOf({ brokerId, log, endOffset, lastTerm, reason }: RecoveryCandidate): (string | number)[] {
  return [brokerId, log, endOffset === undefined ? '?' : integerText(endOffset), lastTerm ?? '?', reason ?? ''];
}

/** Asks the user to confirm. Scripts pass --yes instead. */
async function agrees(session: Session, due: readonly RecoveryPlan[]): Promise<boolean> {
  const what = due.length === 1 ? `${due[0]?.group}` : `${count(due.length, 'partition')}`;
  session.streams.stderr.write(
    `Recovering ${what} permanently discards the records that only the missing replicas have. Type yes to continue: `,
  );
  const lines = createInterface({ input: session.streams.stdin });
  try {
    for await (const line of lines) return line.trim() === 'yes';
    return false;
  } finally {
    lines.close();
  }
}

/** Recovers each partition independently, and returns the error of each one that failed. */
async function recoverAll(admin: Admin, plans: readonly RecoveryPlan[], force: boolean, call: Call): Promise<Result[]> {
  const errors = new Map<RecoveryPlan, string>();
  await concurrently(plans, MAX_CONCURRENT_RECOVERIES, async (plan) => {
    try {
      await admin.recoverPartition(plan, { ...call, acceptDataLoss: true, force });
    } catch (error) {
      if (call.signal.aborted) throw error;
      errors.set(plan, messageOf(error));
    }
  });
  return plans.map((plan) => ({ plan, error: errors.get(plan) }));
}

function resultText({ plan: { group, survivor }, error }: Result): string {
  if (error !== undefined) return error.startsWith(group) ? error : `${group}: ${error}`;
  return `${group}: broker ${survivor?.brokerId} leads, from offset ${survivor?.endOffset} on; replicas on other brokers follow automatically`;
}
