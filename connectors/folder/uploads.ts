/** The signs that a file is still being written, although it has stopped changing. */
import { constants } from 'node:fs';
import { open, readdir, readFile, readlink } from 'node:fs/promises';
import { dirname } from 'node:path';

/** Matches the last two bytes of a file that ends with a line, in UTF-8 or UTF-16. */
const LINE_END = /[\r\n]\0?$/;
/** The same for a file of JSON or XML, which can also end with its last bracket. */
const DOCUMENT_END = /[\r\n}\]>]\0?$/;

/** Whether a file of `size` bytes ends in the middle of a line. */
export async function endsInMidLine(path: string, size: number): Promise<boolean> {
  // The flags guard against a file that has been replaced by a FIFO or a link. Reading the file reports such failures later.
  await using file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW).catch(() => undefined);
  const last = await file?.read(Buffer.alloc(2), 0, 2, Math.max(0, size - 2)).catch(() => undefined);
  if (last === undefined) return false;
  const ending = /\.(?:jsonl?|ndjson|xml)$/i.test(path) ? DOCUMENT_END : LINE_END;
  return !ending.test(last.buffer.toString('latin1', 0, last.bytesRead));
}

/**
 * Returns the paths of the files in a folder that a process has open for writing. Only Linux tells that, and only of the processes on this
 * machine that the worker's user may look at. So failures are expected, and mean that nothing is known.
 */
export async function filesBeingWritten(folder: string): Promise<Set<string>> {
  const paths = new Set<string>();
  const processes = (await readdir('/proc').catch(() => [])).filter((name) => /^\d+$/.test(name));
  for (const pid of processes) {
    const descriptors = await readdir(`/proc/${pid}/fd`).catch(() => []);
    const targets = await Promise.all(descriptors.map((fd) => readlink(`/proc/${pid}/fd/${fd}`).catch(() => '')));
    for (const [at, target] of targets.entries()) {
      if (dirname(target) !== folder) continue;
      const info = await readFile(`/proc/${pid}/fdinfo/${descriptors[at]}`, 'latin1').catch(() => '');
      const flags = Number.parseInt(/^flags:\s*(\d+)/m.exec(info)?.[1] ?? '0', 8);
      if ((flags & (constants.O_WRONLY | constants.O_RDWR)) !== 0) paths.add(target);
    }
  }
  return paths;
}
