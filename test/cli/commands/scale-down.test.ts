/** Tests `broker scale-down` when the cluster does not answer. DNS is a mock. */
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { scaleDown } from '../../../src/cli/commands/scale-down.ts';
import { Session } from '../../../src/cli/session.ts';

/** Returns the DNS records of a Kubernetes cluster in which these pods run. */
function recordsOf(...ordinals: number[]): Record<string, string[]> {
  const addressOf = (ordinal: number) => `10.0.0.${ordinal}`;
  const pods = ordinals.map((ordinal) => [`events-${ordinal}.headless`, [addressOf(ordinal)]]);
  return { 'kubernetes.default.svc': ['10.96.0.1'], headless: ordinals.map(addressOf), ...Object.fromEntries(pods) };
}

function scaleDownToThree(records: Record<string, string[]>, allowOffline: boolean): Promise<void> {
  const streams = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough(), env: {} };
  const connect = () => Promise.reject(new FlotillaError('BROKER_NOT_AVAILABLE', 'No broker answers.'));
  const session = new Session(streams, connect, { flags: { bootstrap: 'events:9101' }, json: false });
  return scaleDown(session, 3, { statefulSet: 'events', service: 'headless', allowOffline }, async (host) => records[host] ?? []);
}

test.each([[[]], [[1, 2, 3]], [[2]]])('--allow-offline passes with the pods %j', async (pods) => {
  await expect(scaleDownToThree(recordsOf(...pods), true)).resolves.toBeUndefined();
});

test.each([[[1, 2, 3, 4]], [[1, 5]]])('--allow-offline refuses with the pods %j', async (pods) => {
  await expect(scaleDownToThree(recordsOf(...pods), true)).rejects.toThrow('Pods above 3 may still hold replicas');
});

test('a DNS server that does not answer is not taken for a cluster without pods', async () => {
  await expect(scaleDownToThree({}, true)).rejects.toThrow("Check Kubernetes' DNS");
});

test('without --allow-offline, the cluster must answer', async () => {
  await expect(scaleDownToThree(recordsOf(), false)).rejects.toThrow('The cluster does not answer. No broker answers.');
});
