/** The answers of Amazon's S3 that SeaweedFS never gives, from a mock. */
import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { s3Sink, s3Source } from '../../../connectors/s3/index.ts';
import { mockServer, type Received, startConnect } from '../kit.ts';

type Refusal = readonly [status: number, code: string, headers?: Record<string, string>];

const SINK = { 'connector.class': 's3-sink', topics: 't', 'flush.size': 1 };

async function start(refusalOf: (request: Received) => Refusal | false, files = new Map<string, string>()) {
  const { url } = await mockServer((request, response) => {
    const [status, code, headers] = refusalOf(request) || [];
    if (status !== undefined) return response.writeHead(status, headers).end(`<Error><Code>${code}</Code><Message>No.</Message></Error>`);
    const key = decodeURIComponent(new URL(request.url, 'http://mock').pathname).replace(/^\/records\/?/, '');
    if (request.method === 'PUT') files.set(key, request.body);
    if (request.method === 'POST') return response.end('<Result><UploadId>1</UploadId></Result>');
    if (request.method === 'HEAD' && !files.has(key)) return response.writeHead(404).end();
    if (request.method !== 'GET') return response.end();
    const listed = Array.from(files, ([name, { length }]) => `<Contents><Key>${name}</Key><Size>${length}</Size><ETag>1</ETag></Contents>`);
    return response.end(files.get(key) ?? `<ListBucketResult>${listed.join('')}</ListBucketResult>`);
  });
  const login = { 'aws.access.key.id': 'test', 'aws.secret.access.key': 'test-secret' };
  const config = { ...login, 'store.url': url, 's3.bucket.name': 'records', 'value.converter.schemas.enable': false };
  return { ...(await startConnect({ plugins: [s3Sink, s3Source] })), config, files };
}

it('stores a file in a bucket with Object Lock, which demands a digest', async () => {
  const { connect, send, done, config, files } = await start(
    ({ method, headers, body }) =>
      method === 'PUT' && headers['content-md5'] !== createHash('md5').update(body).digest('base64') && [400, 'InvalidRequest'],
  );
  await send('t', ['{"id":1}']);
  await connect.create('c', { ...SINK, ...config });
  await done({ records: 1 });
  expect([...files.values()]).toEqual(['{"id":1}\n']);
});

it("goes on with the server's time if the worker's clock is off", async () => {
  const { connect, send, done, config, files } = await start(({ headers }) => {
    const now = new Date(Date.now() + 1_200_000);
    const signedAt = Date.parse(String(headers['x-amz-date']).replace(/(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:'));
    return now.getTime() - signedAt > 900_000 && [403, 'RequestTimeTooSkewed', { date: now.toUTCString() }];
  });
  await send('t', ['{"id":1}']);
  await connect.create('c', { ...SINK, ...config });
  await done({ records: 1 });
  expect(files.size).toBe(1);
});

it('names an archived file, skips it only with behavior.on.error=log, and reads it once it is restored', async () => {
  const files = new Map([2019, 2026].map((year) => [`topics/${year}.json`, `{"year":${year}}\n`]));
  let isArchived = true;
  const { connect, send, until, values, config } = await start(
    ({ url }) => isArchived && url.includes('2019.json') && [403, 'InvalidObjectState'],
    files,
  );
  const source = { ...config, 'connector.class': 's3-source', mode: 'GENERIC', 'topic.regex.list': 't:.*' };
  await send('t', []);
  await connect.create('c', source);
  expect(await connect.failure('c')).toMatch(/2019.json.*archived/);
  await connect.create('c', { ...source, 'behavior.on.error': 'log' });
  await until(async () => expect(await values('t')).toEqual(['{"year":2026}']));
  isArchived = false;
  await connect.crash();
  await until(async () => expect(await values('t')).toEqual(['{"year":2026}', '{"year":2019}']));
});

it('replaces no file that has appeared meanwhile, also without conditional writes', async () => {
  const { connect, send, done, config, files } = await start(() => false);
  await send('t', ['{"id":1}']);
  await connect.create('c', { ...SINK, ...config, 'enable.conditional.writes': false });
  await done({ records: 1 });
  files.set('topics/t/partition=0/t+0+0000000001.json', 'theirs');
  await send('t', ['{"id":2}']);
  expect(await connect.failure('c')).toContain('Another connector wrote it');
  expect([...files.values()]).toEqual(['{"id":1}\n', 'theirs']);
});
