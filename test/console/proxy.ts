/** A reverse proxy that serves a broker below a path prefix, WebSockets included. It can be cut off. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, request } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';

const PREFIX = '/tools/kafka';

export async function startProxy(brokerUrl: string) {
  const { hostname: host, port } = new URL(brokerUrl);
  const sockets = new Set<Socket>();
  /** Requests that missed the prefix. */
  const strays: string[] = [];
  let isCut = false;
  const pathOf = ({ url = '' }: IncomingMessage) => {
    if (!url.startsWith(`${PREFIX}/`)) strays.push(url);
    return url.slice(PREFIX.length);
  };
  const server = createServer((from, to) => {
    if (isCut) return void to.writeHead(502).end('<h1>Bad Gateway</h1>');
    const onward = request({ host, port, path: pathOf(from), method: from.method, headers: from.headers }, (answer) => {
      answer.on('error', () => to.destroy()).pipe(to.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    from.pipe(onward.on('error', () => to.destroy()));
  });
  server.on('connection', (socket) => sockets.add(socket.on('close', () => sockets.delete(socket))));
  server.on('upgrade', (from, socket) => {
    if (isCut) return void socket.destroy();
    const onward = connect(Number(port), host);
    const headers = Object.entries(from.headers).map(([name, value]) => `${name}: ${value}\r\n`);
    onward.write(`GET ${pathOf(from)} HTTP/1.1\r\n${headers.join('')}\r\n`);
    socket.pipe(onward).pipe(socket);
    for (const event of ['error', 'close']) {
      socket.on(event, () => onward.destroy());
      onward.on(event, () => socket.destroy());
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const cut = (cuts: boolean) => {
    isCut = cuts;
    if (cuts) for (const socket of sockets) socket.destroy();
  };
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${PREFIX}`,
    strays,
    cut,
    async [Symbol.asyncDispose]() {
      cut(true);
      await server[Symbol.asyncDispose]();
    },
  };
}
