import { execFileSync } from 'node:child_process';
import { crc32, crc32c } from '@node-rs/crc32';
import { expect, test } from 'vitest';
import { nativeCrc32c } from '../../src/platform/crc32c.ts';

test('checksums use the native library where it loads', () => {
  expect(nativeCrc32c).toBe(crc32c);
});

test('a process that cannot load native code computes the same checksums', () => {
  const text = 'déjà vu '.repeat(101);
  const seed = 0xfedc_ba98;
  const program = `
    import { crc32 } from '../../src/platform/crc32.ts';
    import { nativeCrc32c } from '../../src/platform/crc32c.ts';
    const bytes = Buffer.from('${text}');
    console.log(JSON.stringify([crc32, nativeCrc32c].map((sum) => [sum(bytes), sum(bytes, ${seed})])));`;
  const output = execFileSync(process.execPath, ['--no-addons', '--input-type=module'], { cwd: import.meta.dirname, input: program });
  expect(JSON.parse(String(output))).toEqual([crc32, crc32c].map((sum) => [sum(text), sum(text, seed)]));
});
