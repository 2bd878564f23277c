/**
 * `npm run jepsen [-- --workload W --nemesis A,B --minutes N --seconds N --seed N --brokers 3|5 --set key=value --history FILE --trace off]`: real brokers, unique values,
 * faults by seed; then everything is healed, read back and checked. Exit 1 on any anomaly, when nothing was acknowledged, when a broker ended by itself, or
 * when the cluster did not recover in time. `npm run jepsen -- ledger`: what was covered of the code as it is. `-- check FILE [--report FILE]` judges a history again,
 * `-- summary DIRECTORY` all that are in it, with a page for each.
 */
import { parseArgs } from 'node:util';
import { cover, isGoal, printLedger } from './coverage.ts';
import { nemesisNames } from './nemesis.ts';
import { checkHistory, summarizeHistories } from './report/commands.ts';
import { run } from './run.ts';
import { isolationOf } from './workers/reading.ts';
import { workloadNames } from './workloads/index.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    workload: { type: 'string', default: 'log' },
    nemesis: { type: 'string', default: 'kill,pause' },
    minutes: { type: 'string' },
    seconds: { type: 'string' },
    seed: { type: 'string', default: String(Date.now() % 1e6) },
    brokers: { type: 'string', default: '3' },
    port: { type: 'string' },
    burst: { type: 'string' },
    rest: { type: 'string' },
    isolation: { type: 'string' },
    set: { type: 'string', multiple: true, default: [] },
    history: { type: 'string' },
    report: { type: 'string' },
    trace: { type: 'string', default: 'on' },
    secure: { type: 'boolean', default: false },
    ledger: { type: 'boolean', default: false },
    clusters: { type: 'string', default: '1' },
    help: { type: 'boolean', default: false },
  },
});
/** Of a storm, or of each pair in a row. */
const usualSeconds = values.nemesis.includes('+') ? 20 : 60;
const [burst, restMs, port] = [values.burst, values.rest, values.port].map((text) => (text === undefined ? undefined : Number(text)));
const isolation = values.isolation === undefined ? undefined : isolationOf(values.isolation);
const seconds = Number(values.seconds ?? (values.minutes === undefined ? usualSeconds : Number(values.minutes) * 60));

if (values.help) {
  console.log(`npm run jepsen -- --workload W --nemesis LIST --minutes N --seconds N --seed N --brokers N --port N --burst N --rest N --set key=value --secure --history FILE --report FILE --trace off --ledger
npm run jepsen -- --nemesis A+B,C+D    each pair for 20 s, or --seconds
npm run jepsen -- --nemesis pairs      the pairs that were covered least, for --minutes; alone: each nemesis alone; with --clusters N, N runs side by side;
                                       --burst N --rest N: N records in a row, then N ms without (3 and 4), so that more clusters share a processor;
                                       every fourth seed is secure, or with --secure all
npm run jepsen -- --workload txn --isolation read_uncommitted   must fail: its readers see aborted records
npm run jepsen -- ledger               what was covered by these, and by runs with --ledger
npm run jepsen -- check FILE           judges a kept history again; --report FILE writes a page about it
npm run jepsen -- summary DIRECTORY    a page for each history in it, and one about all
workloads: ${workloadNames.join(', ')}
nemeses: ${nemesisNames.join(', ')}`);
} else if (positionals[0] === 'ledger') printLedger(Number(values.brokers));
else if (positionals[0] === 'check') process.exitCode = (await checkHistory(positionals[1], values.report)) ? 0 : 1;
else if (positionals[0] === 'summary') process.exitCode = (await summarizeHistories(positionals[1])) ? 0 : 1;
else if (positionals[0] !== undefined) throw new Error(`there is no command ${positionals[0]}: see --help`);
else if (isGoal(values.nemesis)) {
  const [seed, brokers, clusters] = [Number(values.seed), Number(values.brokers), Number(values.clusters)];
  process.exitCode = (await cover(values.nemesis, { ...values, seconds, seed, brokers, burst, restMs, clusters })) ? 0 : 1;
} else {
  const { workload, nemesis, set, secure, history, report, ledger } = values;
  const [seed, brokers] = [Number(values.seed), Number(values.brokers)];
  const valid = await run({
    workload,
    nemesis,
    seconds,
    seed,
    brokers,
    port,
    burst,
    restMs,
    isolation,
    set,
    secure,
    history,
    report,
    ledger,
    trace: values.trace !== 'off',
  });
  process.exitCode = valid ? 0 : 1;
}
// Node may never end by itself after it has reset sockets, as the proxy does.
process.exit();
