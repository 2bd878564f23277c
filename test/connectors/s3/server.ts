/** SeaweedFS, a real server with S3's protocol. It checks signatures, conditions and the sizes of parts. */
import { S3 } from '@aws-sdk/client-s3';
import { freePorts, until } from '../../processes.ts';
import { ServerProcess } from '../server-process.ts';

export interface Place {
  readonly client: S3;
  readonly Bucket: string;
  /** The connector's keys for the bucket. */
  readonly config: Readonly<Record<string, string>>;
}

export interface S3Server extends Place {
  readonly port: number;
  readonly process: ServerProcess;
  /** The settings, as `key=value`, that make the bucket a broker's store. */
  readonly storeSettings: readonly string[];
  /** Starts the server again after its process was stopped. */
  restart(): Promise<void>;
}

/** A key that may only read and list. */
export const READER = { accessKey: 'reader', secretKey: 'reader-secret' };
const KEY = { accessKeyId: 'test', secretAccessKey: 'test-secret' };
const PORTS = [
  's3.port',
  's3.port.grpc',
  'master.port',
  'master.port.grpc',
  'volume.port',
  'volume.port.grpc',
  'filer.port',
  'filer.port.grpc',
];

export async function startS3(opened: AsyncDisposableStack): Promise<S3Server> {
  const server = opened.use(new ServerProcess());
  const port = await freePorts(PORTS.length);
  const user = { name: 'test', credentials: [{ accessKey: KEY.accessKeyId, secretKey: KEY.secretAccessKey }], actions: ['Admin'] };
  const reader = { name: 'reader', credentials: [READER], actions: ['Read', 'List'] };
  const options = [
    ...['-dir=.', '-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false', '-master.peers=none', '-s3.port.iceberg=0'],
    ...[
      '-master.volumeSizeLimitMB=1000',
      '-volume.max=100',
      '-s3',
      `-s3.config=${server.writeFile('s3.json', JSON.stringify({ identities: [user, reader] }))}`,
    ],
  ];
  const restart = () =>
    server.start(['weed', 'server', ...options, ...PORTS.map((name, at) => `-${name}=${port + at}`)], /Start Seaweed S3/);
  await restart();
  const endpoint = `http://127.0.0.1:${port}`;
  const client = new S3({
    endpoint,
    region: 'us-west-2',
    credentials: KEY,
    forcePathStyle: true,
    expectContinueHeader: false,
    ...({ defaultsMode: 'standard', requestChecksumCalculation: 'WHEN_REQUIRED', responseChecksumValidation: 'WHEN_REQUIRED' } as const),
  });
  opened.defer(() => client.destroy());
  const Bucket = 'records';
  const works = (request: Promise<unknown>) => request.then(Boolean, () => false);
  await until(() => works(client.createBucket({ Bucket })));
  await until(() => works(client.putObject({ Bucket, Key: 'ready', Body: Buffer.alloc(4_000) })));
  const login = { 'aws.access.key.id': KEY.accessKeyId, 'aws.secret.access.key': KEY.secretAccessKey };
  const store = [
    `url=s3://${Bucket}/tiers`,
    `endpoint=${endpoint}`,
    `access.key.id=${KEY.accessKeyId}`,
    `secret.key=${KEY.secretAccessKey}`,
  ];
  const storeSettings = store.map((setting) => `flotilla.remote.storage.${setting}`);
  return {
    client,
    Bucket,
    port,
    process: server,
    restart,
    storeSettings,
    config: { 'store.url': endpoint, 's3.bucket.name': Bucket, ...login },
  };
}

/** Returns the user's own bucket, if `S3_TEST_BUCKET` names one. */
export function realBucket(): Place | undefined {
  const { S3_TEST_BUCKET: Bucket, S3_TEST_REGION: region = 'us-east-1', AWS_SESSION_TOKEN: sessionToken = '' } = process.env;
  const { AWS_ACCESS_KEY_ID: accessKeyId = '', AWS_SECRET_ACCESS_KEY: secretAccessKey = '' } = process.env;
  if (!Bucket) return undefined;
  const client = new S3({ region, credentials: { accessKeyId, secretAccessKey, sessionToken }, defaultsMode: 'standard' });
  const login = { 'aws.access.key.id': accessKeyId, 'aws.secret.access.key': secretAccessKey, 'aws.session.token': sessionToken };
  return { client, Bucket, config: { 's3.bucket.name': Bucket, 's3.region': region, ...login } };
}

/** Returns the content of each file below a directory, by its path from there. */
export async function filesBelow({ client, Bucket }: Place, directory: string): Promise<Map<string, Buffer>> {
  const { Contents = [] } = await client.listObjectsV2({ Bucket, Prefix: `${directory}/` });
  const contentOf = async (Key: string) =>
    Buffer.from((await (await client.getObject({ Bucket, Key })).Body?.transformToByteArray()) ?? []);
  return new Map(await Promise.all(Contents.map(async ({ Key = '' }) => [Key.slice(directory.length + 1), await contentOf(Key)] as const)));
}
