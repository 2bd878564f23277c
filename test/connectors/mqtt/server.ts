import { execFileSync } from 'node:child_process';
import { userInfo } from 'node:os';
import { freePorts } from '../../processes.ts';
import { testCertificates } from '../../security/certificates.ts';
import { ServerProcess } from '../server-process.ts';

export const LOGIN = { username: 'flotilla', password: 'test-password' };
export const MAX_PACKET = 100_000;

/** Starts a real Mosquitto, and returns its port. The next port has TLS, and the one after it is free. */
export async function startMosquitto(opened: AsyncDisposableStack): Promise<number> {
  const server = opened.use(new ServerProcess());
  const { ca, broker } = await testCertificates();
  const port = await freePorts(3);
  const passwords = server.writeFile('passwords', '');
  execFileSync('mosquitto_passwd', ['-b', passwords, LOGIN.username, LOGIN.password]);
  const acl = server.writeFile('acl', `user ${LOGIN.username}\ntopic deny closed\ntopic readwrite #\n`);
  const lines = [
    ...[
      `user ${userInfo().username}`,
      `password_file ${passwords}`,
      `acl_file ${acl}`,
      'max_queued_messages 0',
      `max_packet_size ${MAX_PACKET}`,
    ],
    ...['set_tcp_nodelay true', `listener ${port} 127.0.0.1`, `listener ${port + 1} 127.0.0.1`, `cafile ${server.writeFile('ca', ca)}`],
    ...[`certfile ${server.writeFile('cert', broker.cert)}`, `keyfile ${server.writeFile('key', broker.key)}`],
  ];
  await server.start(['mosquitto', '-c', server.writeFile('mosquitto.conf', `${lines.join('\n')}\n`)], /running/);
  return port;
}
