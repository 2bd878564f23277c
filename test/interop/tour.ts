/**
 * Runs a tour, which is a program that uses a Kafka client as an application does. It creates and alters a topic, produces and consumes
 * with every codec, runs a group of two members whose coordinator is killed, and deletes everything. It exits with 0 if all checks pass.
 *
 * The program gets the bootstrap addresses and a topic name, and prints what it has done. Two of its lines are commands, and the test
 * replies with a line when the command is done. `kill ID` kills a broker with SIGKILL. `start ID` restarts it, and waits until it serves.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { onTestFailed } from 'vitest';
import { brokers, fresh, kill, lastLogLines, start } from './cluster.ts';

export interface Program {
  readonly command: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

/** Resolves with the program's output, or rejects with it if the program fails. */
export async function tour(program: Program, ...more: string[]): Promise<string> {
  const [file = '', ...args] = program.command;
  const env = { ...process.env, ...program.environment };
  const child = spawn(file, [...args, brokers().join(','), fresh('tour'), ...more], { env, stdio: 'pipe' });
  const ended = new Promise<number | null>((resolve, reject) => child.once('error', reject).once('close', resolve));
  const end = () => child.kill('SIGKILL');
  process.once('exit', end);
  const killed = new Set<number>();
  let text = '';
  // A test that times out shows nothing else of how far the program got.
  onTestFailed(() => {
    console.log(`${file} said:\n${text}\n${lastLogLines()}`);
    end();
  });
  child.stderr.on('data', (chunk: Buffer) => {
    text += chunk.toString();
  });
  const answers = (async () => {
    for await (const line of createInterface(child.stdout)) {
      text += `${line}\n`;
      const [, what, broker] = /^(kill|start) (\d+)$/.exec(line) ?? [];
      if (what === 'kill') await kill(Number(broker)).then(() => killed.add(Number(broker)));
      if (what === 'start' && killed.delete(Number(broker))) await start(Number(broker));
      if (what !== undefined) child.stdin.write('done\n');
    }
  })();
  const code = await ended;
  await answers;
  process.removeListener('exit', end);
  for (const broker of killed) await start(broker);
  if (code !== 0) throw new Error(`exit ${code}: ${text}`);
  return text;
}
