/** `flotilla controller recover`: restarts the metadata quorum from one stopped controller after a majority is permanently lost. */
import { createInterface } from 'node:readline/promises';
import { silentLogger } from '../../base/environment.ts';
import { type BrokerConfig, loadConfig } from '../../broker/config/config.ts';
import { StoppedController, type Survivor } from '../../broker/membership/quorum-recovery.ts';
import { crc32 } from '../../platform/crc32.ts';
import { crc32c } from '../../platform/crc32c.ts';
import { NodeDisk } from '../../platform/disk/disk.ts';
import { nodeEnvironment } from '../../platform/environment.ts';
import { usingDirectory } from '../../server/data-directory.ts';
import { Failure } from '../failures.ts';
import { type ConfigOptions, readSources } from '../files/config.ts';
import { count, integerText } from '../output/format.ts';
import type { Session } from '../session.ts';

export interface RecoverOptions extends ConfigOptions {
  readonly acceptDataLoss?: boolean;
  readonly yes?: boolean;
}

export async function recoverController(session: Session, options: RecoverOptions): Promise<void> {
  const config = loadConfig(await readSources(options, session.streams.env));
  await usingDirectory(config.dataDirectory, () => recoverFrom(session, options, config));
}

async function recoverFrom(session: Session, options: RecoverOptions, config: BrokerConfig): Promise<void> {
  const stopped = await StoppedController.open({
    config,
    disk: new NodeDisk(),
    environment: nodeEnvironment,
    log: silentLogger,
    crc32,
    crc32c,
  });
  try {
    const { survivor } = stopped;
    if (!session.json) await session.out.line(describe(survivor));
    const recovered = options.acceptDataLoss === true;
    if (recovered) {
      if (options.yes !== true) await confirm(session, survivor);
      await stopped.recover(Date.now());
    }
    if (session.json) await session.out.json({ ...survivor, recovered });
    else await session.out.line(recovered ? nextSteps(survivor) : advice(survivor));
  } finally {
    await stopped.close();
  }
}

function describe({ brokerId, clusterId, lastIndex, lastTerm, commitIndex, intact, controllers, topics }: Survivor): string {
  const known = `known to be committed up to ${integerText(commitIndex)}`;
  return [
    `Broker ${brokerId} is a controller of cluster ${clusterId}. The controllers are ${controllers.join(', ')}.`,
    `Its metadata log ends in term ${lastTerm} at entry ${integerText(lastIndex)} (${known}) and has ${count(topics, 'topic')}.`,
    ...(intact ? [] : ['Part of its write-ahead log is damaged. Another survivor may have more data.']),
  ].join('\n');
}

function advice({ controllers }: Survivor): string {
  const majority = Math.floor(controllers.length / 2) + 1;
  return [
    '',
    `Nothing was changed. If ${majority} of ${controllers.length} controllers can be brought back, start them and nothing is lost.`,
    'Otherwise, run this command on each survivor. Choose the one with the highest term, then the highest entry, and run it there with --accept-data-loss.',
  ].join('\n');
}

function nextSteps({ brokerId }: Survivor): string {
  return [
    '',
    `Broker ${brokerId} is now the only controller. Start it. The other brokers will find it, and former controllers will defer to it.`,
    'Then add more controllers: flotilla controller add ID ID',
  ].join('\n');
}

async function confirm(session: Session, { brokerId, controllers }: Survivor): Promise<void> {
  const { stdin, stderr } = session.streams;
  if (stdin.isTTY !== true) throw new Failure('Cannot ask for confirmation without a terminal. Nothing was changed. Add --yes.');
  const others = controllers.filter((id) => id !== brokerId);
  const lines = createInterface({ input: stdin, output: stderr });
  try {
    const question = `Recover from broker ${brokerId} alone, and discard the changes that only ${others.join(', ')} had? Type the broker's id to confirm: `;
    const response = await lines.question(question, { signal: session.signal });
    if (response.trim() !== String(brokerId)) throw new Failure('Nothing was changed.');
  } finally {
    lines.close();
  }
}
