/** Passwords and tokens from files and from the terminal. No message shows them. */
import { statSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { Secret } from '../../base/secret.ts';
import { quoted, unquoted } from '../../base/shown.ts';
import { Failure } from '../failures.ts';
import { fileName, type Streams, textOf } from '../io.ts';

/** The one line of a file, or of standard input for `-`. Blanks in that line are part of the password. @throws Failure */
export async function readPassword(streams: Pick<Streams, 'stdin'>, file: string): Promise<Secret> {
  return new Secret(await onlyLine(streams, file, 'password'));
}

/** @throws Failure */
export async function readToken(streams: Pick<Streams, 'stdin'>, file: string): Promise<Secret> {
  const line = unquoted(await onlyLine(streams, file, 'token'));
  if (line.startsWith('{')) throw new Failure(`${fileName(file)} holds JSON. Put only the token into it: jq -r .access_token`);
  return new Secret(line);
}

async function onlyLine(streams: Pick<Streams, 'stdin'>, file: string, what: string): Promise<string> {
  const lines = (await textOf(streams, file)).split(/[\r\n]+/).filter((line) => line.trim() !== '');
  const [line] = lines;
  if (line === undefined) throw new Failure(`There is no ${what} in ${fileName(file)}: it is empty.`);
  if (lines.length > 1) throw new Failure(`There are ${lines.length} lines in ${fileName(file)}. Put only the ${what} into it.`);
  return line;
}

/** Reads a line from the terminal without showing it. @throws Failure when none is typed */
export async function askPassword({ stdin, stderr }: Streams, prompt: string, signal: AbortSignal): Promise<Secret> {
  // With `terminal`, readline turns the terminal's echo off and writes its own to `output`, which drops it.
  const output = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input: stdin, output, terminal: true, historySize: 0, signal });
  stderr.write(prompt);
  const line = await new Promise<string>((resolve) => lines.once('line', resolve).once('close', () => resolve('')));
  lines.close();
  stderr.write('\n');
  if (line === '') throw new Failure('No password was typed.');
  return new Secret(line);
}

/** From standard input. On a terminal it is asked for twice, because nobody sees a slip. @throws Failure */
export async function readNewPassword(streams: Streams, user: string, signal: AbortSignal): Promise<Secret> {
  if (!streams.stdin.isTTY) return readPassword(streams, '-');
  const password = await askPassword(streams, `Password for ${quoted(user)}: `, signal);
  if (password.reveal() === (await askPassword(streams, 'Once more: ', signal)).reveal()) return password;
  throw new Failure('The two passwords differ.');
}

/** Whether the file can be read again. Standard input and pipes can't. */
export function isLasting(file: string | undefined): file is string {
  return file !== undefined && !/^(?:-$|\/dev\/(?:stdin|fd\/))/.test(file) && statSync(file).isFile();
}

/** What in a password that was refused may have come from the way it was saved. */
export function oddityOf(password: Secret): string | undefined {
  const text = password.reveal();
  if (text !== text.trim()) return 'The password begins or ends with a blank, which counts as part of it.';
  return text === unquoted(text) ? undefined : 'The password has quotes around it, which count as part of it.';
}
