/** Reads text files. They are UTF-8, unless a byte order mark names UTF-16, as PowerShell writes it. */
import { getBOMEncoding } from '@exodus/bytes/encoding-browser.js';
import { h } from 'preact';
import { useState } from 'preact/hooks';
import { messageOf } from '../../base/errors.ts';
import { FileField } from '../parts/fields.ts';

async function encodingOf(file: Blob): Promise<string> {
  return getBOMEncoding(await file.slice(0, 3).arrayBuffer()) ?? 'utf-8';
}

/** Returns the text without a byte order mark. @throws Error if the file is not text in its encoding */
async function textOfFile(file: Blob): Promise<string> {
  const encoding = await encodingOf(file);
  const bytes = await file.arrayBuffer();
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Error(`The file is not ${encoding.toUpperCase()} text. Save it as UTF-8.`);
  }
}

/** Converts a UTF-16 file to UTF-8. Any other file is returned unread, and the broker checks it. */
export async function inUtf8(file: Blob): Promise<Blob> {
  return (await encodingOf(file)) === 'utf-8' ? file : new Blob([await textOfFile(file)]);
}

/** A field that reads the chosen file as text, or says why it cannot. */
export function TextFileField({ label, onText }: { readonly label: string; readonly onText: (text: string) => void }) {
  const [problem, setProblem] = useState<string>();
  const onChange = (file: File) => {
    setProblem(undefined);
    textOfFile(file).then(onText, (error: unknown) => setProblem(messageOf(error)));
  };
  return h(FileField, { label, hint: problem, onChange });
}
