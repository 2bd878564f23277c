/** `flotilla log scrub [--now]`: shows the corruption that brokers found in their segments, and whether it was repaired. */

import { setTimeout as sleep } from 'node:timers/promises';
import { printable } from '../../base/format-value.ts';
import type { Admin, BrokerScrub } from '../../client/index.ts';
import { Failure } from '../failures.ts';
import { coloursOf } from '../output/colours.ts';
import { byteSize, count, integerText } from '../output/format.ts';
import { Progress } from '../output/progress.ts';
import { table } from '../output/table.ts';
import type { Session } from '../session.ts';

export interface ScrubOptions {
  /** True to check all segments now, and wait for the result. */
  readonly now?: boolean;
}

/** The interval between progress polls. */
const POLL_INTERVAL_MS = 250;
/** How long to wait for repairs before damage is reported as not repaired. */
const REPAIR_MS = 10_000;

export async function scrubLogs(session: Session, options: ScrubOptions): Promise<void> {
  await using client = await session.connect();
  const scrubs = options.now === true ? await runScrubPass(session, client.admin) : await client.admin.scrub({ now: false }, session.call);
  if (session.json) await session.out.json(scrubs.map(({ error, ...scrub }) => ({ ...scrub, error: error?.message ?? null })));
  else await printResults(session, scrubs);
  const silent = scrubs.filter(({ error }) => error !== undefined);
  const bad = scrubs.flatMap(({ findings }) => findings.filter(({ repaired }) => !repaired));
  if (bad.length > 0)
    throw new Failure(
      `${count(bad.length, 'damaged place')} could not be repaired yet. The brokers keep asking the other replicas. \`flotilla raft list --problems\` shows what is missing.`,
    );
  if (silent.length > 0) throw new Failure(`There was no answer from ${silent.map(({ brokerId }) => `broker ${brokerId}`).join(', ')}.`);
}

/** Starts a scrub pass on each broker, and waits until it has finished and its findings are repaired. */
async function runScrubPass(session: Session, admin: Admin): Promise<readonly BrokerScrub[]> {
  const before = new Map(
    (await admin.scrub({ now: true }, session.call)).map(({ brokerId, pass, running }) => [brokerId, running ? pass - 1 : pass]),
  );
  let scrubs: readonly BrokerScrub[] = [];
  let done = 0;
  const progress = new Progress(session.streams, 'segments read', () => done);
  try {
    let waitedMs = 0;
    for (;;) {
      await sleep(POLL_INTERVAL_MS, undefined, { signal: session.signal });
      scrubs = await admin.scrub({ now: false }, session.call);
      done = scrubs.reduce((sum, { segmentsDone }) => sum + segmentsDone, 0);
      const isRead = scrubs.every(
        ({ brokerId, error, pass, running }) => error !== undefined || (!running && pass > (before.get(brokerId) ?? -1)),
      );
      if (!isRead) continue;
      const isRepaired = scrubs.every(({ findings }) => findings.every(({ repaired }) => repaired));
      waitedMs += POLL_INTERVAL_MS;
      if (isRepaired || waitedMs >= REPAIR_MS) return scrubs;
    }
  } finally {
    progress.end();
  }
}

async function printResults(session: Session, scrubs: readonly BrokerScrub[]): Promise<void> {
  const { red } = coloursOf(session.colour);
  const rows = scrubs.map(
    ({ brokerId, error, pass, running, segments, segmentsDone, bytesDone, findings, entriesDamaged, entriesRepaired }) =>
      error !== undefined
        ? [brokerId, { painted: red(`no answer: ${printable(error.message)}`) }, '', '', '', '']
        : [
            brokerId,
            pass === 0 ? 'none yet' : running ? `${integerText(segmentsDone)} of ${integerText(segments)}` : integerText(segmentsDone),
            byteSize(bytesDone),
            findings.length === 0 ? 0 : { painted: red(integerText(findings.length)) },
            integerText(entriesDamaged),
            integerText(entriesRepaired),
          ],
  );
  const head = ['BROKER', 'SEGMENTS READ', 'SIZE', 'DAMAGED PLACES', 'ENTRIES DAMAGED', 'REPAIRED'];
  await session.out.line(table(head, rows, session.colour));
  for (const { brokerId, findings } of scrubs) {
    for (const { group, file, position, what, repaired } of findings) {
      await session.out.line(`broker ${brokerId}, ${group}: ${file}:${position}: ${what}: ${repaired ? 'repaired' : red('not repaired')}`);
    }
  }
}
