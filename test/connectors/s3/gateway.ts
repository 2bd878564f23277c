/** A mock of a gateway before a web service. It plays the refusals and the changes of a login that the test's server cannot. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { withServer } from '../with-server.ts';

type Answer = readonly [status: number, body: string];

interface Service {
  port(): number;
  readonly busy: Answer;
  readonly expired: Answer;
  /** The connector's key for the login. */
  readonly key: string;
  /** Puts the server's real login in the place of the gateway's, in a path or an `Authorization`. */
  translate(text: string, login: string): string;
}

/** Returns its port, and the answers to two of the questions. */
export function withGateway({ port, busy, expired, key, translate }: Service) {
  let isBusy = false;
  let generation = 0;
  const current = () => `GATEWAY${generation}`;
  const server = createServer((incoming, response) => {
    const { method, url = '', headers } = incoming;
    const [login = current()] = /GATEWAY\d+/.exec(`${url} ${headers.authorization}`) ?? [];
    const refusal = isBusy ? busy : login !== current() && expired;
    if (refusal) return void incoming.resume().on('end', () => response.writeHead(refusal[0]).end(refusal[1]));
    if (headers.authorization) headers.authorization = translate(headers.authorization, login);
    const onward = request({ host: '127.0.0.1', port: port(), method, path: translate(url, login), headers, agent: false });
    onward.on('response', (answer) => answer.pipe(response.writeHead(answer.statusCode ?? 0, answer.headers)));
    onward.on('error', () => response.destroy());
    response.on('close', () => onward.destroy());
    incoming.pipe(onward);
  });
  const ownPort = withServer(async (opened) => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    opened.defer(() => server.close().closeAllConnections());
    return (server.address() as AddressInfo).port;
  });
  const begin = () => {
    isBusy = true;
    return () => {
      isBusy = false;
    };
  };
  const change = () => {
    generation++;
    return current();
  };
  return { port: ownPort, questions: { refusal: { begin }, login: () => ({ key, config: { [key]: current() }, change }) } };
}
