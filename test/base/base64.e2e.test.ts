import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

it('encodes 20 MB within a heap of 128 MB', async () => {
  const program = `
    import { toBase64 } from '${new URL('../../src/base/base64.ts', import.meta.url)}';
    console.log(String(toBase64(new Uint8Array(20_000_000)).length));`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--max-old-space-size=128', '--input-type=module', '--eval', program]);
  expect(Number(stdout)).toBe(26_666_668);
});
