/** What one data node cannot show, or only by chance, from a mock of WebHDFS. */
import { expect, it } from 'vitest';
import { hdfsSink, hdfsSource } from '../../../connectors/hdfs/index.ts';
import { mockServer, startConnect } from '../kit.ts';

const BYTES = { 'format.class': 'ByteArrayFormat', 'value.converter': 'ByteArrayConverter' };
const listing = (...FileStatus: object[]) => JSON.stringify({ DirectoryListing: { partialListing: { FileStatuses: { FileStatus } } } });

it('a large file is written without APPEND, which erasure coding refuses', async () => {
  let stored = '';
  const mock = await mockServer(({ url, body, headers }, response) => {
    if (url === '/data-node') stored = body;
    if (url.includes('op=APPEND')) return response.writeHead(400).end();
    if (url.includes('op=CREATE')) return response.writeHead(307, { location: `http://${headers.host}/data-node` }).end();
    return response.end(url.includes('op=LIST') ? listing() : '{"boolean":true}');
  });
  const { connect, send, done } = await startConnect({ plugins: [hdfsSink] });
  const rows = [...'abcdefghij'].map((letter) => letter.repeat(900_000));
  for (const row of rows) await send('t', [row]);
  await connect.create('c', { 'connector.class': 'hdfs-sink', topics: 't', 'hdfs.url': mock.url, ...BYTES, 'flush.size': rows.length });
  await done({ records: rows.length });
  expect(stored === `${rows.join('\n')}\n`).toBe(true);
});

it('a file that is replaced while it is read gives no cut row', async () => {
  let content = 'old\n';
  const mock = await mockServer(({ url }, response) => {
    const FileStatus = { pathSuffix: 'a.bin', type: 'FILE', length: content.length, modificationTime: content.length };
    if (!url.includes('op=OPEN')) return response.end(url.includes('op=LIST') ? listing(FileStatus) : JSON.stringify({ FileStatus }));
    content = 'a longer row\n';
    return response.end(content.slice(0, Number(/length=(\d+)/.exec(url)?.[1])));
  });
  const { connect, until, values } = await startConnect({ plugins: [hdfsSource] });
  await connect.create('c', {
    'connector.class': 'hdfs-source',
    'hdfs.url': mock.url,
    ...BYTES,
    mode: 'GENERIC',
    'topic.regex.list': 't:.*',
  });
  await until(async () => expect(await values('t')).toEqual(['a longer row']));
});
