/** Compares the character sets with Java's own. It needs no broker. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { CHARSET_NAMES, charsetOf } from '../../../src/java/charsets.ts';
import { TemporaryDirectory } from '../../processes.ts';
import { JAVA } from './jvm.ts';

/** Prints a line for each set, with each character that it has and its bytes. */
const PRINT_CODES = `
public class Codes {
  public static void main(String[] names) throws Exception {
    for (var name : names) {
      var line = new StringBuilder();
      for (int point = 0; point < 0x10100; point++) {
        var text = Character.toString(point);
        var bytes = text.getBytes(name);
        if (new String(bytes, name).equals(text)) line.append(point + ":" + java.util.HexFormat.of().formatHex(bytes) + " ");
      }
      System.out.println(line.toString().trim());
    }
  }
}`;

test('each character of each set is read and written as in Java', () => {
  using files = new TemporaryDirectory();
  writeFileSync(files.join('Codes.java'), PRINT_CODES);
  const [java, ...options] = JAVA;
  const output = execFileSync(java, [...options, files.join('Codes.java'), ...CHARSET_NAMES], { encoding: 'utf8', maxBuffer: 1 << 26 });
  const lines = output.split(/\r?\n/);
  for (const [at, name] of CHARSET_NAMES.entries()) {
    const { decode, encode } = charsetOf(name)!;
    const wrong = lines[at]!.split(' ').filter((entry) => {
      const [point, hex = ''] = entry.split(':');
      const text = String.fromCodePoint(Number(point));
      return decode(Buffer.from(hex, 'hex')) !== text || Buffer.from(encode(text)).toString('hex') !== hex;
    });
    expect.soft(wrong.slice(0, 20).join(' '), `${name} differs in ${wrong.length}`).toBe('');
  }
}, 120_000);
