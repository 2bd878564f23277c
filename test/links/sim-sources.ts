/** The links' client on the simulated network. The other end is a broker's real KafkaSession. */

import { FlotillaError } from '../../src/base/errors.ts';
import type { OpenSource } from '../../src/features/links/mirrors/source.ts';
import type { SourcePlatform } from '../../src/kafka/client/platform.ts';
import { sourceOpener } from '../../src/kafka/client/source.ts';
import { addressText, type Dial, type Receiver } from '../../src/kafka/client/transport.ts';
import { LENGTH_BYTES } from '../../src/kafka/frames.ts';
import { NoLoginError } from '../../src/kafka/session-login.ts';
import { mskToken } from '../../src/platform/msk-token.ts';
import type { SimCluster, SimProcess } from '../../src/testing/world/cluster.ts';
import type { VirtualEnvironment } from '../../src/testing/world/virtual-environment.ts';
import { ServerEnd } from '../kafka/network-connection.ts';

/**
 * `clusters` share one network. A request that a broker cannot answer is added to the failures of its cluster. The simulator has SASL, but
 * no TLS, files or HTTP, unless `more` gives them.
 */
export function simSources(
  clusters: () => readonly SimCluster[],
  { environment, cryptography }: Omit<SimProcess, 'config'>,
  more: Partial<SourcePlatform> = {},
): OpenSource {
  const missing = (): never => {
    throw new FlotillaError('INVALID_CONFIG', 'The simulator has no TLS, files or HTTP.');
  };
  return sourceOpener({
    environment,
    cryptography,
    awsLimits: { allowsIdentity: false, roles: [], endpoints: [] },
    dial: simDial(clusters, environment),
    ...{ secureDial: missing, readFile: missing, post: missing, fetchOwnAwsKey: missing, assumeRole: missing },
    mskToken,
    ...more,
  });
}

export function simDial(clusters: () => readonly SimCluster[], environment: VirtualEnvironment): Dial {
  return (address, receiver) => {
    const { network } = clusters()[0] as SimCluster;
    const pipe = environment.killed ? undefined : network.open(environment.name, environment, addressText(address), 'Kafka');
    if (pipe === undefined) {
      const refusal = environment.after(network.delayMs(environment.name, address.host), () =>
        receiver.ended('cannot be reached (ECONNREFUSED).'),
      );
      return { write: () => {}, close: () => refusal.cancel() };
    }
    const runs = ({ machines, copies }: SimCluster) => [...machines, ...copies].some((each) => each.environment === pipe.serverEnvironment);
    const cluster = clusters().find(runs) as SimCluster;
    let isClosed = false;
    const failed = (error: unknown) => void (isRefusedLogin(error) || cluster.failures.push(error as Error));
    const server = new ServerEnd(cluster, pipe, failed, (frame) => deliver(frame, receiver, () => isClosed));
    server.hangUp = () => void pipe.push('down', 0, () => pipe.break('the broker closed'));
    pipe.onBreak = () => {
      pipe.notifyBroken('down', () => isClosed || receiver.ended(undefined));
      pipe.notifyBroken(
        'up',
        network.deferBreak(pipe.serverEnvironment, () => server.close()),
      );
    };
    return {
      write: (parts) => {
        const frame = Buffer.concat(parts).subarray(LENGTH_BYTES);
        pipe.push('up', frame.length, () => server.receive(frame));
      },
      close: () => {
        isClosed = true;
        pipe.break('the client closed');
      },
    };
  };
}

function isRefusedLogin(error: unknown): boolean {
  return error instanceof NoLoginError || (error instanceof FlotillaError && error.code.includes('SASL'));
}

export function deliver(bytes: Buffer, receiver: Receiver, isClosed: () => boolean): void {
  for (let at = 0; at < bytes.length && !isClosed();) {
    const count = bytes.copy(receiver.space(), 0, at);
    at += count;
    receiver.filled(count);
  }
}
