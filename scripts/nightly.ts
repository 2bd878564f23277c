/**
 * `node scripts/nightly.ts [HOURS]` runs campaigns of the simulators and of jepsen-lite for HOURS hours (default 8), and adds the
 * results to their ledgers. Ctrl-C lets the current seeds finish and skips the remaining campaigns. The next run continues from the
 * recorded results.
 */
import { spawn } from 'node:child_process';
import { root } from './repository.ts';

const hours = Number(process.argv[2] ?? 8);
if (!(hours > 0)) {
  console.error(`Give a number of hours above 0, not '${process.argv[2]}'.`);
  process.exit(2);
}

const SIM = ['test/sim/main.ts', '--campaign', '--keep-going'];
const JEPSEN = ['test/jepsen-lite/main.ts', '--nemesis', 'alone', '--workload'];

/** Each campaign gets a share of the time. The core simulator is fast, so its share is small. */
const campaigns: readonly { readonly name: string; readonly share: number; readonly args: readonly string[] }[] = [
  { name: 'the Raft core', share: 0.15, args: [...SIM, '--core'] },
  { name: 'the broker', share: 0.55, args: SIM },
  { name: 'records on real processes', share: 0.1, args: [...JEPSEN, 'log'] },
  { name: 'transactions on real processes', share: 0.1, args: [...JEPSEN, 'txn'] },
  { name: 'client.process on real processes', share: 0.1, args: [...JEPSEN, 'process'] },
];

let stopped = false;
// The terminal also sends SIGINT to the campaign, which then stops cleanly.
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
