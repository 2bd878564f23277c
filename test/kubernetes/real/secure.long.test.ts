/** Installs brokers and workers with TLS and logins, as deploy/kubernetes/README.md describes. */
import { expect, test } from 'vitest';
import { run, TemporaryDirectory } from '../../processes.ts';
import { Release } from './release.ts';
import { expectConnectorToOutliveWorkers, workerSettings } from './workers.ts';

test('workers get their own login, and brokers reach them by TLS', async () => {
  await using release = await Release.open('secure');
  using directory = new TemporaryDirectory();
  const { namespace } = release;
  const hosts = `*.flotilla-worker-headless.${namespace}.svc,flotilla-worker.${namespace}.svc`;
  expect(await run(['security', 'init', directory.path, '--kubernetes', namespace])).toMatchObject({ code: 0 });
  expect(await run(['security', 'issue', directory.path, '--worker', hosts])).toMatchObject({ code: 0 });
  const createSecret = (...args: string[]) => release.kubectl('create', 'secret', 'generic', ...args);
  await createSecret('flotilla-security', '--from-file', directory.join('secret'));
  await createSecret('flotilla-worker', '--from-file', directory.join('worker'), '--from-literal', 'password=hush');
  await release.install('security.enabled=true', 'size=small', 'replicas=1', ...(await workerSettings(release)));
  await expectConnectorToOutliveWorkers(release);
  const inWorker = (...args: string[]) => release.kubectl('exec', 'deployment/flotilla-worker', '--', 'flotilla', ...args);
  expect(await inWorker('user', 'whoami')).toBe('User:flotilla-worker');
  expect(await release.flotilla('connect', 'list', '--url', `https://flotilla-worker.${namespace}.svc:8083`)).toContain('lines');
});
