/** Tests real broker processes with TLS. A broker with the wrong certificate cannot join until its file is replaced. */
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { BrokerUnderTest, freePorts, TemporaryDirectory, until } from '../processes.ts';
import { testCertificates } from '../security/certificates.ts';

test('a broker with an untrusted certificate keeps retrying, and joins without a restart once it has a valid one', async () => {
  const { ca, broker, foreign, client: alice } = await testCertificates();
  const home = new TemporaryDirectory();
  const port = await freePorts(2);
  writeFileSync(home.join('ca.pem'), ca);
  const brokers = [broker, foreign].map(({ keystore }, at) => {
    writeFileSync(home.join(`${at + 1}.pem`), keystore);
    const settings = {
      'node.id': at + 1,
      listeners: `SSL://127.0.0.1:${port + at}`,
      'controller.quorum.voters': `1@127.0.0.1:${port},2@127.0.0.1:${port + 1}`,
      'log.dirs': home.join(`data-${at + 1}`),
      'flotilla.wal.file.bytes': '1MiB',
      'ssl.keystore.location': home.join(`${at + 1}.pem`),
      'ssl.truststore.location': home.join('ca.pem'),
      'ssl.client.auth': 'required',
      'super.users': 'User:CN=broker',
    };
    return new BrokerUnderTest(Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${value}`]));
  });
  onTestFinished(async () => {
    await Promise.all(brokers.map((each) => each.end('SIGKILL')));
    home[Symbol.dispose]();
  });
  await until(() => brokers.every(({ log }) => log.includes('peer.tls-failed')));
  writeFileSync(home.join('2.pem'), broker.keystore);
  await Promise.all(brokers.map((each) => each.ready()));

  const bootstrap = `127.0.0.1:${port}`;
  await using client = await connect({ bootstrap, tls: { ca, cert: alice.cert, key: alice.key } });
  await client.admin.createTopic({ name: 'orders', partitions: 1, replicas: 2 });
  await using producer = client.producer();
  await producer.send('orders', { value: new Uint8Array(200_000) });
  await expect(connect({ bootstrap })).rejects.toMatchObject({ code: 'SSL_HANDSHAKE_FAILED' });
  await expect(connect({ bootstrap, tls: { ca } })).rejects.toThrow('requires a client certificate');
});
