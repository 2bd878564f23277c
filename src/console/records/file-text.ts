/** Reads text files in the encodings that editors use. */

/** Converts a UTF-16 file with a byte order mark, as PowerShell writes it, to UTF-8. Any other file is returned unread. */
export async function inUtf8(file: Blob): Promise<Blob> {
  const mark = new Uint8Array(await file.slice(0, 2).arrayBuffer()).join();
  const encoding = { '255,254': 'utf-16le', '254,255': 'utf-16be' }[mark];
  return encoding === undefined ? file : new Blob([new TextDecoder(encoding).decode(await file.arrayBuffer())]);
}

/** Returns the text without a byte order mark. */
export async function textOfFile(file: Blob): Promise<string> {
  return (await inUtf8(file)).text();
}
