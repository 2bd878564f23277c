/**
 * The keys of the objects, below the store's URL. Only a broker's probe is ever overwritten.
 *
 *   CLUSTER/topics/TOPICID/PARTITION/END-GENERATION-TERM-NONCE.segment   records (segment.ts)
 *   CLUSTER/topics/TOPICID/PARTITION/END-GENERATION-TERM-NONCE.page      rows that a manifest has spilled (manifest.ts)
 *   CLUSTER/backups/TIME-NONCE.backup                                    a complete backup (./backup)
 *   CLUSTER/backups/TIME-NONCE.pin                                       empty: an operator has pinned the backup (backup-listing.ts)
 *   CLUSTER/backups/TIME-NONCE.kept                                      empty: the backup stays beyond the delete delay
 *   CLUSTER/packs/TIME-NONCE.pack                                        blocks that backups refer to (./backup/format.ts)
 *   CLUSTER/damaged/KEY.damaged                                          empty: wrong bytes were found in KEY (damage-markers.ts)
 *   CLUSTER/brokers/ID.probe                                             shows that a broker uses this store (./tiers/probe.ts)
 *   CLUSTER/brokers/ID/RANK-PROCESS.probe                                the same, if overwrites are refused (./tiers/probe-objects.ts)
 *
 * END is the offset after the object's last record, and TIME is when the backup began, in milliseconds since the epoch. Both have 16
 * digits, so a listing is in their order. GENERATION and TERM are those of the leader that wrote the object. NONCE is 16 random hex digits.
 * In a backup's key, its first half comes from the id of one of the cluster's disks (./backup/lineage.ts).
 */
import type { Random } from '../base/environment.ts';
import { type BrokerId, type ClusterId, randomUuid, type TopicId } from '../base/ids.ts';

const DIGITS = 16;
const LOG_OBJECT = /\/(\d{16})-(\d+)-(\d+)-[0-9a-f]{16}\.(segment|page)$/;
const BACKUP = /\/backups\/(\d{16})-[0-9a-f]{16}\.backup$/;
const NUMBERED_PROBE = /\/brokers\/\d+\/(\d{16})-([0-9a-f-]+)\.probe$/;
const BACKUP_OBJECT = /\/backups\/(\d{16}-[0-9a-f]{16})\.(backup|pin|kept)$/;
const DAMAGE_MARKER = /\/damaged\/([^/]+)\.damaged$/;
const PACK = /\/packs\/(\d{16}-[0-9a-f]{16})\.pack$/;

/** What the key of a partition's object says about it. The object is a segment of records, or a page of the list of those segments. */
export interface LogObject {
  readonly nextOffset: number;
  readonly generation: number;
  readonly term: number;
  readonly kind: 'segment' | 'page';
}

export function topicFolder(clusterId: ClusterId, topicId: TopicId): string {
  return `${clusterId}/topics/${topicId}/`;
}

export function partitionFolder(clusterId: ClusterId, topicId: TopicId, partition: number): string {
  return `${topicFolder(clusterId, topicId)}${partition}/`;
}

/** Returns the id of the cluster that wrote an object or a folder. */
export function clusterOf(key: string): ClusterId {
  return key.slice(0, key.indexOf('/')) as ClusterId;
}

export function logObjectName({ nextOffset, generation, term, kind }: LogObject, random: Random): string {
  return `${sortable(nextOffset)}-${generation}-${term}-${nonce(random)}.${kind}`;
}

/** Parses the key of one of a partition's objects in the bucket. Returns undefined for a key that Flotilla did not write. */
export function parseLogObject(key: string): LogObject | undefined {
  const [, end, generation, term, kind] = LOG_OBJECT.exec(key) ?? [];
  if (kind !== 'segment' && kind !== 'page') return undefined;
  return { nextOffset: Number(end), generation: Number(generation), term: Number(term), kind };
}

/** Returns the key after which a listing must start, so that it begins with the first object that ends above the offset. */
export function keyBefore(folder: string, offset: number): string {
  return `${folder}${sortable(offset + 1)}`;
}

export function backupsFolder(clusterId: ClusterId): string {
  return `${clusterId}/backups/`;
}

export function newBackupId(timeMs: number, random: Random): string {
  return `${sortable(Math.max(0, Math.floor(timeMs)))}-${nonce(random)}`;
}

export function backupKey(clusterId: ClusterId, backupId: string): string {
  return `${backupsFolder(clusterId)}${backupId}.backup`;
}

/** The kinds of empty objects that are stored next to a backup's root object, and say how long the backup stays. */
export type BackupMarker = 'pin' | 'kept';

export function markerKey(clusterId: ClusterId, backupId: string, marker: BackupMarker): string {
  return `${backupsFolder(clusterId)}${backupId}.${marker}`;
}

/** Parses the key of a backup's root object or of one of its markers. Returns undefined for any other key. */
export function parseBackupObject(key: string): { readonly id: string; readonly kind: 'backup' | BackupMarker } | undefined {
  const [, id, kind] = BACKUP_OBJECT.exec(key) ?? [];
  return id === undefined ? undefined : { id, kind: kind as 'backup' | BackupMarker };
}

/** Returns the backup's id from the key of its root object. Returns undefined for any other key. */
export function parseBackupId(key: string): string | undefined {
  return BACKUP.test(key) ? key.slice(key.lastIndexOf('/') + 1, key.lastIndexOf('.')) : undefined;
}

/** Returns the time, in milliseconds since the epoch, with which a backup's id or the name of one of its data objects begins. */
export function timeOfId(id: string): number {
  return Number(id.slice(0, DIGITS));
}

export function packsFolder(clusterId: ClusterId): string {
  return `${clusterId}/packs/`;
}

/** Returns the key of a pack, an object that holds the data of backups. A pack's name has the same form as a backup's id. */
export function packKey(clusterId: ClusterId, name: string): string {
  return `${packsFolder(clusterId)}${name}.pack`;
}

/** Returns the name of the pack (an object with the data of backups) that has this key, or undefined if the key is not a pack's. */
export function parsePackName(key: string): string | undefined {
  return PACK.exec(key)?.[1];
}

export function damageMarkersFolder(clusterId: ClusterId): string {
  return `${clusterId}/damaged/`;
}

/** Returns the key of the marker of a damaged object. Its name has `_` for each `/`, so that one listing shows all markers. */
export function damageMarkerKey(clusterId: ClusterId, damagedKey: string): string {
  return `${damageMarkersFolder(clusterId)}${damagedKey.replaceAll('/', '_')}.damaged`;
}

/** Returns the key of the object that a marker of damage names. Returns undefined for any other key. */
export function parseDamageMarker(key: string): string | undefined {
  return DAMAGE_MARKER.exec(key)?.[1]?.replaceAll('_', '/');
}

export function probeKey(clusterId: ClusterId, brokerId: BrokerId): string {
  return `${clusterId}/brokers/${brokerId}.probe`;
}

/** What the key of a numbered probe says about it. Brokers write such probes if the store refuses to overwrite their usual one. */
export interface NumberedProbe {
  /** Counts a broker's numbered probes, from 1. */
  readonly sequence: number;
  /** The random id of the process that wrote the probe. */
  readonly processId: string;
}

export function numberedProbesFolder(clusterId: ClusterId, brokerId: BrokerId): string {
  return `${clusterId}/brokers/${brokerId}/`;
}

/** The number in the key counts down, so that a listing begins with the newest probe. */
export function numberedProbeKey(clusterId: ClusterId, brokerId: BrokerId, { sequence, processId }: NumberedProbe): string {
  return `${numberedProbesFolder(clusterId, brokerId)}${sortable(Number.MAX_SAFE_INTEGER - sequence)}-${processId}.probe`;
}

/** Parses the key of a numbered probe. Returns undefined for any other key. */
export function parseNumberedProbe(key: string): NumberedProbe | undefined {
  const [, rank, processId] = NUMBERED_PROBE.exec(key) ?? [];
  return processId === undefined ? undefined : { sequence: Number.MAX_SAFE_INTEGER - Number(rank), processId };
}

function sortable(number: number): string {
  return String(number).padStart(DIGITS, '0');
}

function nonce(random: Random): string {
  return randomUuid(() => random.uint32()).slice(-DIGITS);
}
