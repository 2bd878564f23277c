/** The application of contract.ts with two kcat processes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { Application, fail } from './contract.ts';

const application = new Application();
const { bootstrap, topic, group, mechanism, user, password, ca, cert, key } = application.given;

/** kcat reads its input in blocks of this size, so a shorter line would wait for the next ones. */
const BLOCK_BYTES = 1024;

function login(): string[] {
  if (mechanism === 'certificate') return ['security.protocol=SSL', `ssl.certificate.location=${cert}`, `ssl.key.location=${key}`];
  const sasl = ['security.protocol=SASL_SSL', `sasl.mechanism=${mechanism}`];
  // Debian's build cannot fetch tokens. It can only create unsigned ones.
  if (mechanism === 'OAUTHBEARER')
    return [...sasl, 'enable.sasl.oauthbearer.unsecure.jwt=true', `sasl.oauthbearer.config=principal=${user}`];
  return [...sasl, `sasl.username=${user}`, `sasl.password=${password}`];
}

function kcat(...args: string[]) {
  const settings = [`ssl.ca.location=${ca}`, ...login()].flatMap((each) => ['-X', each]);
  // librdkafka 2.0 cannot renew a login, so brokers close its connections. With -E, kcat reconnects.
  const child = spawn('kcat', ['-b', bootstrap, '-E', ...settings, ...args]);
  process.once('exit', () => child.kill('SIGKILL'));
  child.stdin.on('error', () => {}); // The exit code reports any failure.
  createInterface(child.stderr).on('line', (line) => {
    // When kcat ends, it reports each login that is still under way as an authentication error.
    if (/authentication|authorization|delivery failed/i.test(line) && !/Disconnected|Broker handle destroyed/.test(line)) fail(line);
    console.error(line);
  });
  const ended = once(child, 'close').then(([code]) => code === 0 || fail(`kcat ended with ${code}`));
  return { child, ended };
}

async function produce(): Promise<void> {
  const { child, ended } = kcat('-P', '-t', topic);
  for await (const { value } of application.records()) child.stdin.write(`${value.padEnd(BLOCK_BYTES - 1)}\n`);
  child.stdin.end();
  await ended;
}

async function consume(): Promise<void> {
  const { child, ended } = kcat('-G', group, '-X', 'auto.offset.reset=earliest', '-u', topic);
  createInterface(child.stdout).on('line', (line) => application.got(line.trim()));
  await application.allRead;
  child.kill('SIGTERM');
  await ended;
}

process.once('SIGTERM', () => process.exit(1));
await application.run(produce, consume);
