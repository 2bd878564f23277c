/**
 * `npm run nightly [-- HOURS]`: campaigns of the simulators and of jepsen-lite for hours (default 8), which add up in their ledgers. Ctrl-C ends the one that runs
 * with the seeds that are under way, and all; what was run is written down, and the next night goes on there.
 */
import { spawn } from 'node:child_process';
import { root } from './steps.ts';

const hours = Number(process.argv[2] ?? 8);
if (!(hours > 0)) {
  console.error(`nightly takes hours, not '${process.argv[2]}'`);
  process.exit(2);
}

const SIM = ['test/sim/main.ts', '--campaign', '--keep-going'];
const JEPSEN = ['test/jepsen-lite/main.ts', '--nemesis', 'alone', '--workload'];

/** Parts of the night. The core is fast: it needs a small one. */
const campaigns: readonly { readonly name: string; readonly share: number; readonly args: readonly string[] }[] = [
  { name: 'the Raft core', share: 0.15, args: [...SIM, '--core'] },
  { name: 'the broker', share: 0.65, args: SIM },
  { name: 'transactions on real processes', share: 0.1, args: [...JEPSEN, 'txn'] },
  { name: 'client.process on real processes', share: 0.1, args: [...JEPSEN, 'process'] },
];

let stopped = false;
// The campaign has it as well, from the terminal, and ends in order.
process.on('SIGINT', () => {
  stopped = true;
});

let failed = 0;
for (const { name, share, args } of campaigns) {
  if (stopped) break;
  const minutes = Math.max(1, Math.round(hours * share * 60));
  console.log(`\n${name}: ${minutes} min`);
  const command = [...args, '--minutes', String(minutes)];
  const code = await new Promise((resolve) => spawn(process.execPath, command, { cwd: root, stdio: 'inherit' }).on('exit', resolve));
  if (code !== 0) failed++;
}
console.log('');
await new Promise((resolve) =>
  spawn(process.execPath, ['test/sim/main.ts', 'ledger'], { cwd: root, stdio: 'inherit' }).on('exit', resolve),
);
process.exitCode = failed === 0 ? 0 : 1;
