/** Changed certificate files that would cut a broker off are reported and not used. The other brokers' answers are mocks. */
import { writeFileSync } from 'node:fs';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import type { BrokerId } from '../../src/base/ids.ts';
import { trustOf } from '../../src/broker/access/brokers/trust.ts';
import { loadConfig } from '../../src/broker/config/config.ts';
import { ListenerTls } from '../../src/platform/tls/listener.ts';
import { CertificateReview, certificatesOf } from '../../src/server/certificate-review.ts';
import { TemporaryDirectory } from '../processes.ts';
import { authority, bundleOf, keystoreOf, leaf } from '../security/chains.ts';

const home = new TemporaryDirectory();
afterAll(() => home[Symbol.dispose]());
let files = 0;

const root = await authority('root');
const issuing = await authority('issuing', { by: root });
const newRoot = await authority('new root');
const issue = async (options: Parameters<typeof leaf>[1] = {}, name = 'broker') =>
  keystoreOf(await leaf(name, { by: issuing, ...options }), issuing);
const ofNewRoot = keystoreOf(await leaf('broker', { by: newRoot }));
const original = await issue();

interface Files {
  readonly keystore?: string;
  readonly truststore?: string;
}

/** The TLS of one listener of a broker. `peers` holds the other brokers, or undefined for one that does not answer. */
async function brokerWith({ keystore = original, truststore = root.cert }: Files = {}, settings: string[] = [], listener = 'SSL') {
  const paths = { keystore: home.join(`${files++}.pem`), truststore: home.join(`${files++}.pem`) };
  writeFileSync(paths.keystore, keystore);
  writeFileSync(paths.truststore, truststore);
  const config = loadConfig({
    set: [
      'node.id=1',
      'listeners=SSL://127.0.0.1:9400,CLIENTS://127.0.0.1:9401',
      'listener.security.protocol.map=SSL:SSL,CLIENTS:SSL',
      'inter.broker.listener.name=SSL',
      'ssl.client.auth=required',
      `ssl.keystore.location=${paths.keystore}`,
      `ssl.truststore.location=${paths.truststore}`,
      ...settings,
    ],
  });
  const tlsSettings = config.security.listeners.get(listener)!.tls!;
  const tls = await ListenerTls.open(listener, tlsSettings, silentLogger);
  const trust = (subject: string) => trustOf(config.security, listener, certificatesOf(tls.current), subject);
  const peers: ({ trust: typeof trust } | undefined)[] = [];
  const askPeers = async (_: string, subject: string) =>
    peers.map((peer, at) => ({ brokerId: (at + 2) as BrokerId, trust: peer?.trust(subject) }));
  const review = new CertificateReview({ config, listener, settings: tlsSettings, askPeers });
  /** Returns the problem. Without changes, it lets the broker check the same files again. */
  const change = async (changed: Files = {}) => {
    if (changed.keystore !== undefined) writeFileSync(paths.keystore, changed.keystore);
    if (changed.truststore !== undefined) writeFileSync(paths.truststore, changed.truststore);
    vi.setSystemTime(Date.now() + 5_000);
    onTestFinished(() => void vi.useRealTimers());
    await tls.reloadIfChanged(review);
    await tls.reloadIfChanged(review);
    return tls.problem;
  };
  return { trust, peers, change, uses: (store: string) => store.includes(tls.current.chain[0].toString()) };
}

describe('a renewed certificate', async () => {
  const expiredIssuing = await authority('issuing', { by: root, copyOf: issuing, until: -1 });
  const futureIssuing = await authority('issuing', { by: root, copyOf: issuing, from: 1 });
  const renewed = await leaf('broker', { by: issuing });

  test.each([
    ['does not trust the authority CN=new root', ofNewRoot],
    ['lacks the intermediate certificate CN=issuing', keystoreOf(renewed)],
    ["The keystore's certificate expired", await issue({ until: -1 })],
    ["The keystore's certificate is not valid before", await issue({ from: 1 })],
    ['The authority CN=issuing in the keystore expired', keystoreOf(renewed, expiredIssuing)],
    ['The authority CN=issuing in the keystore is not valid before', keystoreOf(renewed, futureIssuing)],
    ['not valid for the host name 127.0.0.1', await issue({ ip: '127.0.0.2' })],
    ['extended key usage serverAuth', await issue({ usages: ['clientAuth'] })],
    ['extended key usage clientAuth', await issue({ usages: ['serverAuth'] })],
    ['would not accept each other as brokers with the new subject CN=other', await issue({}, 'other')],
  ])('is not used, and "%s" is reported until it is fixed', async (cause, keystore) => {
    const broker = await brokerWith();
    broker.peers.push(await brokerWith());
    expect(await broker.change({ keystore })).toContain(cause);
    expect(await broker.change()).toContain(cause);
    expect(broker.uses(original)).toBe(true);
    expect(await broker.change({ keystore: keystoreOf(renewed, issuing) })).toBeUndefined();
    expect(broker.uses(renewed.cert)).toBe(true);
  });

  const SECRET = 'flotilla.cluster.secret=0123456789abcdef';
  test.each([
    ['another subject, with a cluster secret', await issue({}, 'other'), [SECRET]],
    ['another subject, if both are super users', await issue({}, 'other'), ['super.users=User:CN=broker;User:CN=other']],
    ['no client usage, if nobody asks for it', await issue({ usages: ['serverAuth'] }), [SECRET, 'ssl.client.auth=none']],
    ['another host, if nobody checks it', await issue({ ip: '127.0.0.2' }), ['ssl.endpoint.identification.algorithm=']],
  ])('may have %s', async (_, keystore, settings) => {
    const broker = await brokerWith({}, settings);
    broker.peers.push(await brokerWith({}, settings), undefined);
    expect([await broker.change({ keystore }), broker.uses(keystore)]).toEqual([undefined, true]);
  });

  test('is not used if this broker would no longer accept the others', async () => {
    const settings = ['super.users=User:CN=other'];
    const broker = await brokerWith({}, settings);
    broker.peers.push(await brokerWith({}, settings));
    expect(await broker.change({ keystore: await issue({}, 'other') })).toContain('would not accept each other');
  });

  test('replaces an expired chain, but only if it is good itself', async () => {
    const broker = await brokerWith({ keystore: keystoreOf(renewed, expiredIssuing) });
    expect(await broker.change({ keystore: ofNewRoot })).toContain('does not trust the authority');
    expect([await broker.change({ keystore: original }), broker.uses(original)]).toEqual([undefined, true]);
  });

  test('on a listener for clients needs neither the trust of other brokers nor the usage of a client', async () => {
    const broker = await brokerWith({}, [], 'CLIENTS');
    broker.peers.push(await brokerWith({ truststore: newRoot.cert }));
    expect(await broker.change({ keystore: await issue({ usages: ['serverAuth'] }, 'other') })).toBeUndefined();
    // The truststore of such a listener is for the clients' authorities.
    expect(await broker.change({ truststore: newRoot.cert })).toBeUndefined();
    expect(await broker.change({ keystore: keystoreOf(renewed) })).toContain('lacks the intermediate');
    expect([await broker.change({ keystore: original }), broker.uses(original)]).toEqual([undefined, true]);
  });
});

describe('a change of the authority', () => {
  const both = bundleOf(root, newRoot);

  async function pair() {
    const first = await brokerWith();
    const second = await brokerWith();
    first.peers.push(second, undefined);
    second.peers.push(first, undefined);
    return [first, second] as const;
  }

  test('passes in its three steps, also while a broker is down', async () => {
    const brokers = await pair();
    for (const step of [{ truststore: both }, { keystore: ofNewRoot }, { truststore: newRoot.cert }])
      for (const broker of brokers) expect(await broker.change(step)).toBeUndefined();
    expect(brokers.map((broker) => broker.uses(ofNewRoot))).toEqual([true, true]);
  });

  test('waits for the truststores of the other brokers, if a certificate comes too early', async () => {
    const [first, second] = await pair();
    expect(await first.change({ truststore: both, keystore: ofNewRoot })).toContain('Broker 2 would reject');
    expect(await first.change()).toContain('Broker 2 would reject');
    await second.change({ truststore: both, keystore: ofNewRoot });
    expect([await first.change(), await second.change()]).toEqual([undefined, undefined]);
    expect([first.uses(ofNewRoot), second.uses(ofNewRoot)]).toEqual([true, true]);
  });

  test('keeps the old authority for as long as another broker needs it', async () => {
    const [first, second] = await pair();
    for (const broker of [first, second]) await broker.change({ truststore: both });
    await first.change({ keystore: ofNewRoot });
    expect(await first.change({ truststore: newRoot.cert })).toContain(
      'Broker 2 has a certificate that the changed truststore would reject',
    );
    await second.change({ keystore: ofNewRoot });
    expect(await first.change()).toBeUndefined();
  });

  test('in one step is refused if there are other brokers, even silent ones', async () => {
    const broker = await brokerWith();
    broker.peers.push(undefined);
    expect(await broker.change({ truststore: newRoot.cert, keystore: ofNewRoot })).toContain(
      'Broker 2, which could not be asked, would reject',
    );
    broker.peers.pop();
    expect([await broker.change(), broker.uses(ofNewRoot)]).toEqual([undefined, true]);
  });
});
