import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeDisk } from '../../../src/platform/disk/disk.ts';
import { rejectKafkaDirectory } from '../../../src/storage/directory/kafka.ts';
import { run, TemporaryDirectory } from '../../processes.ts';

const SEGMENT = '00000000000000000000.log';

let directory: TemporaryDirectory;
beforeEach(() => {
  directory = new TemporaryDirectory();
});
afterEach(() => directory[Symbol.dispose]());

/** Creates empty files with their parent folders. A name that ends with a slash is a folder. */
function make(...names: string[]): void {
  for (const name of names) {
    mkdirSync(directory.join(name, name.endsWith('/') ? '' : '..'), { recursive: true });
    if (!name.endsWith('/')) writeFileSync(directory.join(name), '');
  }
}

const check = () => rejectKafkaDirectory(new NodeDisk(), directory.path);

describe('a Kafka data directory', () => {
  it.each([
    ['that was formatted', ['bootstrap.checkpoint', 'meta.properties'], 'meta.properties'],
    ['of a broker that has run', ['.lock', 'meta.properties', 'recovery-point-offset-checkpoint'], 'meta.properties'],
    ['whose meta.properties was removed', ['log-start-offset-checkpoint', 'orders-0/'], 'log-start-offset-checkpoint'],
    ['of a controller', [`__cluster_metadata-0/${SEGMENT}`], '__cluster_metadata-0'],
    ['with only a copied partition', ['lost+found/', 'orders-12/00000000000000052311.log'], 'orders-12'],
  ])('%s is refused', async (_, names, found) => {
    make(...names);
    const message = `${directory.path} holds the data of a Kafka broker (${found}). Set log.dirs to an empty or new directory.`;
    await expect(check()).rejects.toMatchObject({ code: 'DATA_DIRECTORY', message: expect.stringContaining(message) });
  });

  it('is refused by format, which writes nothing there', async () => {
    make('meta.properties', 'orders-0/');
    const config = directory.join('orders-0', 'broker.yaml');
    writeFileSync(config, `node.id: 1\nlog.dirs: ${directory.path}\n`);
    const { code, err } = await run(['format', '--config', config]);
    expect(err).toContain(`${directory.path} holds the data of a Kafka broker (meta.properties)`);
    expect(code).toBe(1);
    expect(readdirSync(directory.path)).toEqual(['meta.properties', 'orders-0']);
  });
});

describe('a directory without Kafka data', () => {
  it.each([
    ['is empty', []],
    ['is the root of a volume', ['lost+found/', '.snapshot/hourly-0/', '.Trash-1000/files/']],
    ['holds unrelated files', ['broker.yaml', 'notes-1', 'backup-2/a.log', 'broker-1/wal/']],
    ['already belongs to Flotilla, whatever else it contains', ['directory.json', 'meta.properties', `orders-0/${SEGMENT}`]],
    ['belongs to Flotilla and has only one of the two identity files', ['directory.copy.json', 'meta.properties']],
  ])('passes when it %s', async (_, names) => {
    make(...names);
    await check();
  });

  it('passes when it does not exist', async () => {
    await rejectKafkaDirectory(new NodeDisk(), directory.join('none'));
  });
});
