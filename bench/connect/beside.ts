/** Measures change capture in turns with another checkout. Each has its own database, brokers and worker. */
import { type Figures, median } from '../figures.ts';
import { warmUp } from '../warm-up.ts';
import { Capture } from './capture.ts';
import { openPostgresql } from './databases.ts';
import { FLOTILLA_WINDOW_SECONDS, type Plan } from './scenarios.ts';
import { type FlotillaOptions, openFlotillaSide } from './sides.ts';
import { type Round, Worker } from './worker.ts';

const UNITS = { perSecond: 'records a second', perWorkerCpuSecond: 'per CPU second of the worker' } as const;

export async function compareCaptures(options: FlotillaOptions, beside: string, plan: Plan, figures: Figures): Promise<void> {
  await using opened = new AsyncDisposableStack();
  const open = async (own: FlotillaOptions) => {
    const worker = opened.use(await Worker.start(await openFlotillaSide(own, opened)));
    const capture = await Capture.start(worker, plan.converters.changes, await openPostgresql(opened));
    return { capture, rounds: [] as Round[] };
  };
  const checkedRound = async (capture: Capture) => {
    const measured = await capture.round(plan.changes);
    await capture.check();
    return measured;
  };
  const ours = await open(options);
  const theirs = await open({ ...options, code: beside, brokers: beside });
  const runBoth = async () => [await checkedRound(ours.capture), await checkedRound(theirs.capture)] as const;
  const limits = { maxSeconds: plan.maxWarmUpSeconds, windowSeconds: FLOTILLA_WINDOW_SECONDS, print: console.log };
  await warmUp('Both checkouts', async () => (await runBoth()).map(({ perSecond }) => perSecond), limits);
  for (let round = 0; round < plan.rounds; round++) {
    const [own, other] = await runBoth();
    ours.rounds.push(own);
    theirs.rounds.push(other);
  }
  for (const unit of Object.keys(UNITS) as (keyof typeof UNITS)[]) {
    const own = ours.rounds.map((round) => round[unit]);
    const other = theirs.rounds.map((round) => round[unit]);
    figures.noteRounds(`changes, ${UNITS[unit]}`, own);
    figures.noteRounds(`changes, ${UNITS[unit]}, of the other checkout`, other);
    figures.note(`changes, ${UNITS[unit]}, ratio to the other checkout`, median(own) / median(other));
  }
  figures.end();
}
