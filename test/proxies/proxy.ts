/** Runs a real proxy on this machine's loopback address, with all its files in one directory. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { until } from '../processes.ts';

export type Program = 'nginx' | 'haproxy' | 'caddy';

const PACKAGES = 'apt-get install nginx libnginx-mod-stream haproxy caddy';

/** Adds what the rest of a machine's configuration would hold. Returns the whole file, and the arguments to run it with. */
function setUp(program: Program, text: string, directory: string, file: string): [string, string[]] {
  if (program === 'haproxy') return [`global\n  maxconn 200\n${text.replace('bind :', 'bind 127.0.0.1:')}`, ['-db', '-f', file]];
  if (program === 'caddy') {
    const options = ['admin off', 'auto_https off', 'ocsp_stapling off', 'default_bind 127.0.0.1', 'servers {\nprotocols h1 h2\n}'];
    return [`{\n${options.join('\n')}\n}\n${text}`, ['run', '--adapter', 'caddyfile', '--config', file]];
  }
  const local = text.replace('listen ', 'listen 127.0.0.1:');
  const main = `daemon off; master_process off; pid ${file}.pid; events {}`;
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${join(directory, kind)};`);
  const whole = text.includes('stream {')
    ? `include /usr/share/nginx/modules-available/mod-stream.conf; ${main}\n${local}`
    : `${main} http { access_log off; ${paths.join(' ')}\n${local}\n}`;
  return [whole, ['-c', file, '-e', 'stderr']];
}

/** Resolves when the proxy listens on `port`. Throws if it is not installed, or refuses the configuration. */
export async function startProxy(program: Program, text: string, directory: string, port: number): Promise<AsyncDisposable> {
  const file = join(directory, `${program}-${port}.conf`);
  const [whole, args] = setUp(program, text, directory, file);
  writeFileSync(file, whole);
  const env = { PATH: `${process.env.PATH}:/usr/sbin`, HOME: directory };
  const child = spawn(program, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  let log = '';
  child.stderr.on('data', (more) => {
    log += more;
  });
  await once(child, 'spawn').catch((cause) => Promise.reject(new Error(`${program} cannot be started. Run ${PACKAGES}.`, { cause })));
  const closed = once(child, 'close');
  await until(async () => child.exitCode !== null || (await isListening(port)));
  if (child.exitCode !== null)
    throw new Error(`${program} has ended. If a module is missing, run ${PACKAGES}.\n${await closed.then(() => log)}`);
  return {
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL');
      await closed;
    },
  };
}

async function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  const isOpen = await once(socket, 'connect').then(Boolean, () => false);
  socket.destroy();
  return isOpen;
}
