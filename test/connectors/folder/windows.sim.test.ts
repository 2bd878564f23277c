/** The system's name and its refusal are mocks. */
import { writeFileSync } from 'node:fs';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { folderSource } from '../../../connectors/folder/index.ts';
import { startConnect, temporaryDirectory } from '../kit.ts';

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

it('a file that Windows refuses to move at first is moved later, and read once', async () => {
  const root = temporaryDirectory();
  writeFileSync(join(root, 'a.jsonl'), '{"id":1}\n');
  const { connect, values, until } = await startConnect({ plugins: [folderSource], fileRoots: [root] });
  const rename = vi.spyOn(fs, 'rename').mockImplementationOnce(async () => {
    vi.spyOn(process, 'platform', 'get').mockReturnValue('win32');
    throw Object.assign(new Error('EPERM'), { code: 'EPERM', syscall: 'rename' });
  });
  syncBuiltinESMExports();
  await connect.create('c', { 'connector.class': 'folder-source', 'input.path': root, topic: 'rows', 'file.minimum.age.ms': 0 });
  await until(async () => expect(await fs.readdir(join(root, 'finished'))).toEqual(['a.jsonl']));
  expect(rename).toHaveBeenCalledTimes(2);
  expect(await values('rows')).toHaveLength(1);
});
