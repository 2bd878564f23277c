/** Two real brokers that authenticate each other by certificate get a new authority, in the wrong order. */
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { parseExposition } from '../http/exposition.ts';
import { BrokerUnderTest, freePorts, TemporaryDirectory, until } from '../processes.ts';
import { authority, bundleOf, keystoreOf, leaf } from '../security/chains.ts';
import { ask } from '../worker/http/rig.ts';

test('health and metrics follow the chain, and a certificate is used only once the other broker trusts it', async () => {
  const root = await authority('root');
  const issuing = await authority('issuing', { by: root, until: 10 });
  const unrelated = await authority('unrelated', { until: -1 });
  const newRoot = await authority('new root');
  const alice = await leaf('alice', { by: root });
  const home = new TemporaryDirectory();
  const port = await freePorts(2);
  const brokers: BrokerUnderTest[] = [];
  onTestFinished(async () => {
    await Promise.all(brokers.map((each) => each.end('SIGKILL')));
    home[Symbol.dispose]();
  });
  for (const id of [1, 2]) {
    writeFileSync(home.join(`${id}.pem`), keystoreOf(await leaf('broker', { by: issuing }), issuing));
    writeFileSync(home.join(`ca-${id}.pem`), bundleOf(unrelated, root));
    const settings = {
      'node.id': id,
      listeners: `SSL://127.0.0.1:${port + id - 1}`,
      'controller.quorum.voters': `1@127.0.0.1:${port},2@127.0.0.1:${port + 1}`,
      'log.dirs': home.join(`data-${id}`),
      'flotilla.wal.file.bytes': '1MiB',
      'ssl.keystore.location': home.join(`${id}.pem`),
      'ssl.truststore.location': home.join(`ca-${id}.pem`),
      'ssl.client.auth': 'required',
    };
    brokers.push(new BrokerUnderTest(Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${value}`])));
  }
  await Promise.all(brokers.map((each) => each.ready()));
  const trusting = (ca: string) => ({ ca, cert: alice.cert, key: alice.key });
  await using client = await connect({ bootstrap: `127.0.0.1:${port}`, tls: trusting(bundleOf(root, newRoot)) });
  const findings = async () => (await client.admin.clusterHealth()).findings.filter(({ kind }) => kind.startsWith('certificate-'));
  /** Rejects unless broker 1 presents a certificate of that authority. */
  const metric = async (name: string, ca: string) =>
    parseExposition((await ask(`https://127.0.0.1:${port}`, 'GET /metrics', trusting(ca))).text).valueOf(name, { listener: 'SSL' });

  const expiring = [1, 2].map((id) => `authority CN=issuing on broker ${id} (9 days left)`);
  expect(await findings()).toMatchObject([{ kind: 'certificate-expiring', named: expiring }]);
  expect(await metric('flotilla_certificate_expiry_timestamp_seconds', root.cert)).toBe(issuing.parsed.validToDate.getTime() / 1000);

  writeFileSync(home.join('ca-1.pem'), bundleOf(root, newRoot));
  writeFileSync(home.join('1.pem'), keystoreOf(await leaf('broker', { by: newRoot })));
  await until(async () => (await findings()).length === 2);
  expect((await findings())[0]).toMatchObject({
    kind: 'certificate-not-loaded',
    severity: 'degraded',
    named: [expect.stringMatching(/^broker 1: Broker 2 would reject the certificate, .* add it to all truststores/)],
  });
  expect(await metric('flotilla_certificate_not_loaded', root.cert)).toBe(1);

  writeFileSync(home.join('ca-2.pem'), bundleOf(root, newRoot));
  await until(async () => (await findings()).length === 1);
  expect(await findings()).toMatchObject([{ kind: 'certificate-expiring', named: [expiring[1]] }]);
  expect(await metric('flotilla_certificate_not_loaded', newRoot.cert)).toBe(0);
}, 60_000);
