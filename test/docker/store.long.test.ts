/** Follows "Backup and restore" in deploy/README.md. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { onTestFinished, test } from 'vitest';
import { fillAndBackUp, restoreAndGoOn } from '../deploy/restore-drill.ts';
import { ComposeCluster, FOUNDERS } from './cluster.ts';
import { buildBrokerImage } from './images.ts';

test('a cluster that has lost all its volumes is restored from its store', async () => {
  buildBrokerImage();
  const volume = `flotilla-test-store-${process.pid}`;
  execFileSync('docker', ['volume', 'create', volume]);
  onTestFinished(() => void execFileSync('docker', ['volume', 'rm', volume]));
  await using cluster = await ComposeCluster.startWithStore({
    FLOTILLA_STORE_VOLUME: volume,
    // The default applies, even if the user's .env names a real bucket.
    FLOTILLA_REMOTE_STORAGE_URL: '',
    FLOTILLA_REMOTE_STORAGE_ENCRYPTION_KEYS: randomBytes(32).toString('base64'),
  });
  const run = (command: string) => cluster.compose(['exec', '-T', 'flotilla-1', 'sh', '-c', command]);
  await fillAndBackUp(run);
  await cluster.compose(['down', '--volumes', '--timeout', '0']);
  await cluster.up(FOUNDERS);
  await restoreAndGoOn(run, 'file:///store');
});
