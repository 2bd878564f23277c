import type { ServerProcess } from '../server-process.ts';

export function startMongod(server: ServerProcess, port: number, ...more: string[]): Promise<void> {
  const place = ['--dbpath', server.directory, '--bind_ip', '127.0.0.1', '--port', String(port), '--nounixsocket'];
  const small = ['--wiredTigerCacheSizeGB', '0.25', '--setParameter', 'diagnosticDataCollectionEnabled=false'];
  return server.start(['mongod', ...place, ...small, ...more], /Waiting for connections/);
}
