/** The files of a stored cluster: the archive of its directories, and the list of what was put into it. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { AclSpec } from '../../../src/client/index.ts';
import type { Release } from '../releases.ts';
import { WRITTEN_AT } from './clock.ts';

/** A record as it was sent, with the place that the cluster gave it. */
export interface ListedRecord {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: string | null;
  readonly value: string | null;
  /** The value of its only header, `trace`. */
  readonly trace?: string;
}

export interface ListedTopic {
  partitions: number;
  configs: Record<string, string>;
  /** Only those that were committed and not deleted, in the order of sending. */
  records: ListedRecord[];
}

export interface ListedJob {
  readonly value: string;
  readonly state: 'done' | 'waiting' | 'delayed' | 'dead';
  readonly deliveries: number;
  readonly dueAt?: number;
  readonly reason?: string;
}

/** What was put into a cluster. A part that its release lacked is missing. */
export interface Contents {
  clusterId: string;
  settings: Record<string, string>;
  topics: Record<string, ListedTopic>;
  groups: Record<string, { topic: string; partition: number; offset: number }[]>;
  access?: {
    passwords: Record<string, string>;
    acls: AclSpec[];
    quotas: { user: string; values: Record<string, number> }[];
    userGroups: Record<string, string[]>;
  };
  /** The transactional id whose last transaction is still open. */
  openTransaction?: string;
  schemas?: { subject: string; version: number; id: number; schema: string }[];
  jobs?: ListedJob[];
  /** The id of a job that still waits. */
  jobId?: string;
  schedules?: { name: string; cron: string; timeZone: string; isPaused: boolean }[];
  connectors?: Record<string, Record<string, string>>;
  /** The lines of the file that the source follows. */
  lines?: string[];
  /** The statements of the persistent queries, by the name of their result. */
  queries?: Record<string, string>;
  /** A backup, and how many records `orders` had at that time. */
  backup?: { id: string; orders: number };
}

/** A window of 128 MiB lets the three replicas of each log compress as one. */
const COMPRESSION = { params: { [constants.ZSTD_c_compressionLevel]: 15, [constants.ZSTD_c_windowLog]: 27 } };
const MAX_TAR_BYTES = 2 ** 28;

const pathOf = ({ level }: Release, ending: string) => fileURLToPath(new URL(`clusters/level-${level}.${ending}`, import.meta.url));

/** Archives these folders of `directory`, with GNU tar. Returns the path of the list. */
export function store(release: Release, directory: string, folders: readonly string[], contents: Contents): string {
  const anonymous = ['--owner=0', '--group=0', '--numeric-owner', `--mtime=@${WRITTEN_AT / 1000}`];
  // LevelDB's text logs have the machine's paths and times.
  const argv = ['--create', '--sort=name', ...anonymous, '--exclude=LOG', '--exclude=LOG.old', ...folders];
  const tar = execFileSync('tar', argv, { cwd: directory, maxBuffer: MAX_TAR_BYTES });
  writeFileSync(pathOf(release, 'tar.zst'), zstdCompressSync(tar, COMPRESSION));
  writeFileSync(pathOf(release, 'json'), JSON.stringify(contents));
  return pathOf(release, 'json');
}

/** Unpacks a release's cluster into `directory`, and returns its list. */
export function unpack(release: Release, directory: string): Contents {
  const input = zstdDecompressSync(readFileSync(pathOf(release, 'tar.zst')));
  execFileSync('tar', ['-x', '-f', '-'], { cwd: directory, input });
  return JSON.parse(readFileSync(pathOf(release, 'json'), 'utf8'));
}
