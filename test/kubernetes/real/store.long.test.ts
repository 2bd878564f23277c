/** Follows "Backups" in deploy/kubernetes/README.md, with SeaweedFS as a real S3 server. */
import { randomBytes } from 'node:crypto';
import { test } from 'vitest';
import { fillAndBackUp, type InBroker, restoreAndGoOn } from '../../deploy/restore-drill.ts';
import { loadS3Image } from './image.ts';
import { Release } from './release.ts';

const URL = 's3://records/flotilla';
const PORT = 8333;
/** The key ends with a line break, as one from a file does. */
const SECRET = { ACCESS_KEY_ID: 'test', SECRET_KEY: 'test-secret', ENCRYPTION_KEYS: `${randomBytes(32).toString('base64')}\n` };

/** Returns the server's endpoint. */
async function startS3(place: Release): Promise<string> {
  const variables = {
    AWS_ACCESS_KEY_ID: SECRET.ACCESS_KEY_ID,
    AWS_SECRET_ACCESS_KEY: SECRET.SECRET_KEY,
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  const options = '-dir=/tmp -ip=127.0.0.1 -s3 -s3.ip.bind=0.0.0.0 -master.telemetry=false -master.peers=none -volume.max=100';
  const container = {
    name: 's3',
    image: loadS3Image(),
    imagePullPolicy: 'IfNotPresent',
    command: ['weed', 'server', ...options.split(' ')],
    env: Object.entries(variables).map(([name, value]) => ({ name, value })),
    readinessProbe: { tcpSocket: { port: PORT }, periodSeconds: 1 },
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
  };
  const securityContext = { runAsNonRoot: true, runAsUser: 1000, seccompProfile: { type: 'RuntimeDefault' } };
  await place.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 's3', labels: { app: 's3' } },
    // The server would take the Service's variable S3_PORT for its option.
    spec: { enableServiceLinks: false, securityContext, containers: [container] },
  });
  await place.kubectl('expose', 'pod', 's3', `--port=${PORT}`);
  await place.kubectl('wait', 'pod', 's3', '--for=condition=Ready', '--timeout=2m');
  await place.kubectl('exec', 's3', '--', 'sh', '-c', 'echo s3.bucket.create -name records | weed shell');
  return `http://s3.${place.namespace}.svc:${PORT}`;
}

/** Installs the chart in a new namespace, which is deleted afterwards with its volumes. */
async function withCluster(name: string, endpoint: string, body: (run: InBroker) => Promise<void>): Promise<void> {
  await using release = await Release.open(name);
  await release.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'flotilla-store' }, stringData: SECRET });
  const store = [`url=${URL}`, `endpoint=${endpoint}`, 'secret=flotilla-store', 'backupInterval=5m'];
  const access = ['identity.example=unused', `egress[0].ports[0].port=${PORT}`];
  await release.install('size=small', ...[...store, ...access].map((value) => `store.${value}`));
  await body((command) => release.kubectl('exec', 'flotilla-1', '--', 'sh', '-c', command));
}

test('a release that was deleted with its volumes is restored from its bucket', async () => {
  await using place = await Release.open('s3');
  const endpoint = await startS3(place);
  await withCluster('lost', endpoint, fillAndBackUp);
  await withCluster('restored', endpoint, (run) => restoreAndGoOn(run, URL));
});
