/**
 * `node bench/broker/processes.ts` compares one broker process with several on one machine, alternately. It uses 1 KiB records, one
 * replica, and 4 × N partitions for both. It reads /proc, so it needs Linux.
 *
 *   --processes N   number of processes to compare with one (default 2)
 *   --rounds N      number of rounds (default 3)
 *   --seconds N     duration of each measurement, after a warm-up of 2 s (default 8)
 *   --json          print one object at the end
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { connect } from '../../src/client/index.ts';
import { brokerMallocSettings, SMALL_YOUNG_GENERATION } from '../../src/platform/process/heap.ts';
import { usageOf } from '../../test/dev-cluster.ts';
import { BrokerUnderTest, freePorts, TemporaryDirectory, until } from '../../test/processes.ts';
import { Figures, median, sum } from '../figures.ts';
import { makeTopic, measureProduce, RECORD_BYTES } from '../measures.ts';

const WARM_SECONDS = 2;

const { values } = parseArgs({
  options: {
    processes: { type: 'string', default: '2' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '8' },
    json: { type: 'boolean', default: false },
  },
});
const several = Number(values.processes);

/** CPU seconds of the thread that runs the event loop. */
function loopSeconds(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/task/${pid}/stat`, 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

async function measure(machine: BrokerUnderTest, port: number, count: number): Promise<Record<string, number>> {
  await until(() => machine.log.includes(count === 1 ? '"broker.ready"' : '"machine.ready"') || !machine.isRunning);
  if (!machine.isRunning) throw new Error(machine.log);
  const brokers = [...machine.log.matchAll(/"pid":(\d+),"event":"broker\.ready"/g)].map(([, pid]) => Number(pid));
  const all = [...new Set([machine.pid, ...brokers])];
  const used = () => {
    const { user, system } = process.cpuUsage();
    const cpu = sum(all.map((pid) => usageOf(pid)?.cpuSeconds ?? Number.NaN));
    return { cpu, loops: sum(brokers.map(loopSeconds)), client: (user + system) / 1e6 };
  };
  const megabytes = (pids: readonly number[]) => (sum(pids.map((pid) => usageOf(pid)?.residentKiB ?? Number.NaN)) * 1024) / 1e6;
  await using client = await connect({ bootstrap: `127.0.0.1:${port}` });
  await makeTopic(client, 'load', 4 * several, 1);
  await measureProduce(client, 'load', { seconds: WARM_SECONDS });
  const before = used();
  const { records, seconds, megabytesPerSecond } = await measureProduce(client, 'load', { seconds: Number(values.seconds) });
  const after = used();
  const cpu = after.cpu - before.cpu;
  const loops = after.loops - before.loops;
  const gigabytes = (records * RECORD_BYTES) / 1e9;
  return {
    'produce, MB/s': megabytesPerSecond,
    'CPU seconds a GB': cpu / gigabytes,
    'of those on event loops': loops / gigabytes,
    'cores that the brokers use': cpu / seconds,
    'cores that the client uses': (after.client - before.client) / seconds,
    'memory of the brokers, MB': megabytes(brokers),
    'memory of the supervisor, MB': megabytes(all) - megabytes(brokers),
  };
}

async function round(count: number): Promise<Record<string, number>> {
  using directory = new TemporaryDirectory();
  const port = await freePorts(count);
  const settings = ['node.id=1', `listeners=PLAINTEXT://127.0.0.1:${port}`, `log.dirs=${directory.path}`, `broker.processes=${count}`];
  // The settings that the supervisor gives its brokers. The image and the systemd unit give them to a single broker too.
  const environment = {
    ...brokerMallocSettings,
    NODE_OPTIONS: SMALL_YOUNG_GENERATION,
  };
  const machine = new BrokerUnderTest(
    settings.flatMap((setting) => ['--set', setting]),
    { environment, main: fileURLToPath(new URL('../../bin/flotilla.js', import.meta.url)) },
  );
  try {
    return await measure(machine, port, count);
  } finally {
    await machine.end('SIGTERM');
  }
}

const figures = new Figures(values.json);
const results = new Map<number, Record<string, number>[]>([1, several].map((count) => [count, []]));
for (let at = 0; at < Number(values.rounds); at++) {
  for (const count of at % 2 === 0 ? [1, several] : [several, 1]) {
    const result = await round(count);
    results.get(count)?.push(result);
    figures.say(`round ${at + 1}, broker.processes=${count}: ${result['produce, MB/s']?.toFixed(0)} MB/s`);
  }
}
for (const [count, rounds] of results) {
  for (const name of Object.keys(rounds[0] ?? {}))
    figures.note(`broker.processes=${count}: ${name}`, median(rounds.map((result) => result[name] ?? Number.NaN)));
}
figures.end();
