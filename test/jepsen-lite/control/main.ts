/**
 * `node test/jepsen-lite/control/main.ts [--workload log|txn|process] [--nemesis kill-all|power-cut] [--isolation I]
 * [--seconds N] [--seed N] [--history DIR]`
 *
 * Runs a jepsen-lite workload and its checker against Apache Kafka, while all brokers are repeatedly killed at once or lose power. A power
 * cut discards all unsynced data. `log` runs on two topics concurrently: one with Kafka's defaults, and one that syncs before each
 * acknowledgement. It needs Java and Maven. Exits with 1 on any anomaly.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { release, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { cutPower, forgetUnsynced, powerCutEnvironment } from '../../faults/power-cut.ts';
import { build } from '../../faults/preload.ts';
import { RealKafka } from '../../interop/java/real-kafka.ts';
import { commitName } from '../../sim/ledger.ts';
import { Gaps } from '../gaps.ts';
import { HistoryWriter } from '../history.ts';
import { report } from '../report.ts';
import { javaProgram } from '../workers/programs.ts';
import { isolationOf } from '../workers/reading.ts';
import { LogWorkload } from '../workloads/log.ts';
import { ProcessWorkload } from '../workloads/process.ts';
import { TxnWorkload } from '../workloads/txn.ts';
import type { ControlledWorkload } from '../workloads/workload.ts';
import { KafkaLog } from './kafka-log.ts';

type Configs = Readonly<Record<string, string>>;

const BROKERS = 3;
/** For each workload, the loads that run concurrently, by name, with their topic settings. */
const LOADS: Readonly<Record<string, Readonly<Record<string, Configs>>>> = {
  log: { 'page-cache': {}, flushed: { 'flush.messages': '1' } },
  txn: { txn: {} },
  process: { process: {} },
};
/** By default Kafka looks for transactions that have timed out only every 10 s. */
const BROKER_SETTINGS = ['transaction.abort.timed.out.transaction.cleanup.interval.ms=1000'];
const UNDISTURBED_MS = 5_000;
/** A JVM starts slowly, and recovery reads all logs. */
const BACK_WITHIN_MS = 180_000;

const { values } = parseArgs({
  options: {
    workload: { type: 'string', default: 'log' },
    isolation: { type: 'string', default: 'read_committed' },
    nemesis: { type: 'string', default: 'kill-all' },
    seconds: { type: 'string', default: '60' },
    seed: { type: 'string', default: String(Date.now() % 1e6) },
    history: { type: 'string' },
  },
});
const { nemesis } = values;
if (nemesis !== 'kill-all' && nemesis !== 'power-cut') throw new Error(`there is no nemesis ${nemesis}: kill-all, power-cut`);
if (!(values.workload in LOADS)) throw new Error(`there is no workload ${values.workload}: ${Object.keys(LOADS).join(', ')}`);
const isolation = isolationOf(values.isolation);
const command = `node test/jepsen-lite/control/main.ts --workload ${values.workload} --nemesis ${nemesis} --seconds ${values.seconds} --seed ${values.seed}${isolation === 'read_committed' ? '' : ` --isolation ${isolation}`}`;
console.log(command);
const started = performance.now();
const say = (text: string) => console.log(`${((performance.now() - started) / 1000).toFixed(1).padStart(6)} s  ${text}`);
const random = new SeededRandom(Number(values.seed));
const scratch = mkdtempSync(join(tmpdir(), 'flotilla-control-'));
let valid = false;
try {
  valid = await run();
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
console.log(`${valid ? 'valid' : 'INVALID'}: ${command}`);
// See ../main.ts.
process.exit(valid ? 0 : 1);

async function run(): Promise<boolean> {
  await using kafka = await RealKafka.start(BROKER_SETTINGS, { brokers: BROKERS });
  const data = kafka.directory;
  say(`${BROKERS} brokers serve`);
  // A power cut can undo only the writes from here on.
  const environment = nemesis === 'power-cut' ? powerCutEnvironment(data, build('power-cut', scratch)) : {};
  if (nemesis === 'power-cut') await kafka.restart(environment);
  const loads = await Promise.all(
    Object.entries(LOADS[values.workload] ?? {}).map(([name, configs]) => begin(kafka.bootstrap, name, configs)),
  );
  const acknowledge = () => Promise.all(loads.map(({ workload }) => workload.acknowledges(AbortSignal.timeout(BACK_WITHIN_MS), 'all')));
  await acknowledge();
  await setTimeout(UNDISTURBED_MS);
  const end = performance.now() + Number(values.seconds) * 1000;
  for (let count = 1; count === 1 || performance.now() < end; count++) {
    const begun = performance.now();
    const over = loads.map(({ gaps }) => gaps.begin(nemesis));
    await kafka.kill();
    const details = nemesis === 'power-cut' ? `${cutPower(data).undone} changes were not synced and are gone` : 'kill -9';
    await kafka.restart(environment);
    await acknowledge();
    for (const each of over) each();
    for (const { history } of loads)
      history.write({ type: 'fault', name: nemesis, details, begun: history.timeOf(begun), ended: history.now() });
    say(`${nemesis} ${count} of all ${BROKERS} brokers: ${details}; they acknowledge again`);
    await setTimeout(random.between(1_000, 5_000));
  }
  say('waiting for the cluster, then reading everything back');
  const judged: boolean[] = [];
  for (const { name, configs, workload, gaps, history } of loads) {
    const findings = await workload.finish();
    history.close(findings.failures);
    console.log(`\n${name} (${JSON.stringify(configs)})`);
    judged.push(report(findings, gaps));
  }
  await kafka.kill();
  if (nemesis === 'power-cut') forgetUnsynced(data);
  return judged.every(Boolean);
}

async function begin(bootstrap: string, name: string, configs: Configs) {
  const gaps = new Gaps();
  const history = new HistoryWriter(join(values.history ?? scratch, `${name}.ndjson`), {
    command,
    workload: values.workload,
    seed: Number(values.seed),
    brokers: BROKERS,
    commit: commitName(),
    versions: { node: process.version, system: `Apache Kafka, ${name}` },
    host: `${process.platform} ${release()}`,
  });
  const open = async (bootstrap: string) => new KafkaLog(bootstrap, { configs });
  const setting = { bootstrap, gaps, history, isolation, random: random.fork() };
  const workload: ControlledWorkload =
    values.workload === 'log'
      ? await LogWorkload.start(setting, { topic: name, open })
      : await (values.workload === 'txn' ? TxnWorkload : ProcessWorkload).start(setting, { open, program: await javaProgram() });
  return { name, configs, gaps, history, workload };
}
