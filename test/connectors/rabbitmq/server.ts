import { hostname } from 'node:os';
import { freePorts } from '../../processes.ts';
import { testCertificates } from '../../security/certificates.ts';
import { ServerProcess } from '../server-process.ts';

export const LOGIN = { username: 'flotilla', password: 'test-password' };
export const MAX_MESSAGE = 100_000;

/** Starts a real RabbitMQ, and returns its port. The next port has TLS. */
export async function startRabbitmq(opened: AsyncDisposableStack): Promise<number> {
  const [portMapper, server] = [opened.use(new ServerProcess()), opened.use(new ServerProcess())];
  const { ca, broker } = await testCertificates();
  const port = await freePorts(4);
  const lines = [
    ...[
      `listeners.tcp.default = 127.0.0.1:${port}`,
      `listeners.ssl.default = 127.0.0.1:${port + 1}`,
      'distribution.listener.interface = 127.0.0.1',
    ],
    ...Object.entries({ cacertfile: ca, certfile: broker.cert, keyfile: broker.key }).map(
      ([key, text]) => `ssl_options.${key} = ${server.writeFile(key, text)}`,
    ),
    ...[
      `default_user = ${LOGIN.username}`,
      `default_pass = ${LOGIN.password}`,
      `max_message_size = ${MAX_MESSAGE}`,
      'log.console = true',
      'log.file = false',
    ],
  ];
  const environment = {
    ...{
      HOME: server.directory,
      RABBITMQ_MNESIA_BASE: server.directory,
      RABBITMQ_LOG_BASE: server.directory,
      RABBITMQ_NODENAME: 'rabbit@localhost',
    },
    ...{ ERL_EPMD_ADDRESS: '127.0.0.1', ERL_EPMD_PORT: String(port + 2), RABBITMQ_DIST_PORT: String(port + 3) },
    ERL_INETRC: server.writeFile('inetrc', `{lookup, [file]}.\n{host, {127,0,0,1}, ["localhost", "${hostname()}"]}.\n`),
    RABBITMQ_CONFIG_FILE: server.writeFile('rabbitmq.conf', `${lines.join('\n')}\n`),
    RABBITMQ_ENABLED_PLUGINS_FILE: server.writeFile('plugins', '[].\n'),
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '+sbwt none +sbwtdcpu none +sbwtdio none',
  };
  // Otherwise the server would start a port mapper that outlives it.
  await portMapper.start(['epmd', '-d'], /running/, environment);
  await server.start(['rabbitmq-server'], /Server startup complete/, environment);
  return port;
}
