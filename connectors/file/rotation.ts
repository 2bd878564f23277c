/** Finds where to read on when a file is not the one that was read before. */
import type { BigIntStats } from 'node:fs';
import { lstat, readdir } from 'node:fs/promises';
import { basename, dirname, join, parse } from 'node:path';
import { ConnectorError, type TaskContext } from 'flotilla/connect';
import { type Place, Reader, type TextOptions } from './reader.ts';
import { openFile } from './regular-file.ts';

export type FileContext = TaskContext<TextOptions & { readonly file: string }>;

interface Sibling {
  readonly path: string;
  readonly stats: BigIntStats;
}

const COMPRESSED = /\.(?:gz|bz2|xz|zst|lz4|zip|Z)$/;

/** Returns a reader at the place, in whichever file has it now, or undefined if none has. `path` is the real path of `file`. */
export async function findPlace(context: FileContext, path: string, place: Place): Promise<Reader | undefined> {
  const current = await readerAt(context, path, place);
  if (place.fingerprint === undefined || current?.place.inode === place.inode) return current;
  await current?.file.handle.close();
  const siblings = (await siblingsOf(path)).filter((each) => !COMPRESSED.test(each.path));
  const renamed = siblings.filter(({ stats }) => String(stats.ino) === place.inode);
  // An editor or a restored backup gives the same content a new inode. At position 0, every file would pass for a copy.
  const copies = place.position === 0 ? [] : siblings.toReversed();
  for (const each of [...renamed, { path }, ...copies]) {
    const reader = await readerAt(context, each.path, place).catch((error: unknown) => {
      // A file with a similar name may be another team's.
      if (!(error instanceof ConnectorError) || each.path === path || renamed.some((own) => own === each)) throw error;
    });
    if (reader !== undefined) return reader;
  }
  return undefined;
}

/** An editor saves a file by replacing it. Returns a reader at the same place in the new file, if that has the same content there. */
export async function findReplacement(context: FileContext, path: string, old: Reader): Promise<Reader | undefined> {
  return (await old.file.handle.stat()).nlink === 0 ? readerAt(context, path, old.place) : undefined;
}

/** Returns a reader of the file that follows a finished one, or undefined if there is none yet. */
export async function findNext(context: FileContext, path: string, finished: Reader): Promise<Reader | undefined> {
  const own = await finished.file.handle.stat({ bigint: true });
  // The file may have been rotated several times. Those in between have names that differ from the finished one's only in digits.
  const siblings = await siblingsOf(path);
  const shapeOf = (sibling: Sibling) => basename(sibling.path).replaceAll(/\d+/g, '0');
  const self = siblings.find(({ stats }) => stats.ino === own.ino);
  const later = siblings.filter(({ stats }) => stats.mtimeNs > (self?.stats ?? own).mtimeNs);
  // A finished file that was compressed or deleted has no name to go by.
  const isRotated = (each: Sibling) => (self ? shapeOf(each) === shapeOf(self) : isNumbered(path, each.path));
  const between = later.find(isRotated);
  const compressed = later.find((each) => COMPRESSED.test(each.path) && isNumbered(path, each.path.replace(COMPRESSED, '')));
  if (self === undefined && compressed !== undefined) {
    context.warn('compressed', `${compressed.path} may have been compressed before it was read. Keep more rotated files uncompressed.`);
    context.reportLoss({
      kind: 'lost',
      unit: 'gap',
      id: `compressed ${compressed.stats.ino} ${compressed.stats.mtimeNs}`,
      place: compressed.path,
      cause: 'A rotated file may have been compressed before it was read.',
      remedy: 'Keep more rotated files uncompressed.',
      warning: 'compressed',
    });
  }
  return readerAt(context, between?.path ?? path, { position: 0 });
}

/** Whether `other` is a name such as `app.log.1`, `app.log-20300131` or `app-2030-01-31.log` for `app.log`. */
function isNumbered(path: string, other: string): boolean {
  const { base, name: stem, ext } = parse(path);
  const name = basename(other);
  if (name.startsWith(base)) return /^[-._][-._\d]+$/.test(name.slice(base.length));
  // `app-2.log` may be another program's file.
  return name.endsWith(ext) && /^[-._]\d{4}-?\d\d-?\d\d[-._\d]*$/.test(name.slice(stem.length, name.length - ext.length));
}

export async function readerAt({ realPath, config }: FileContext, path: string, place: Place): Promise<Reader | undefined> {
  const file = await openFile(await realPath(path));
  let reader: Reader | undefined;
  try {
    reader = file && (await Reader.at(file, place, config));
    return reader;
  } finally {
    if (reader === undefined) await file?.handle.close();
  }
}

/** Returns the files such as `app.log.1` and `app-2030-01-31.log` beside `app.log`, the oldest first. */
async function siblingsOf(path: string): Promise<Sibling[]> {
  const { name: stem, base } = parse(path);
  const siblings: Sibling[] = [];
  // The worker may have the right to read the file and not to list its directory.
  for (const name of await readdir(dirname(path)).catch(() => [])) {
    if (name === base || !name.startsWith(stem)) continue;
    const stats = await lstat(join(dirname(path), name), { bigint: true }).catch(() => undefined);
    if (stats?.isFile()) siblings.push({ path: join(dirname(path), name), stats });
  }
  return siblings.sort((a, b) => Number(a.stats.mtimeNs - b.stats.mtimeNs));
}
