/** The header that gives a queue's job an id. The last header of this name counts. */
import type { RecordHeader } from './types.ts';
import { readUtf8 } from './utf8.ts';

export const JOB_ID_HEADER = 'flotilla-job-id';
/** What a copy of a job has instead. It has no effect. */
export const ORIGINAL_JOB_ID_HEADER = 'flotilla-original-job-id';
export const MAX_JOB_ID_BYTES = 1_024;

const isJobId = ({ key }: { readonly key: string }) => key === JOB_ID_HEADER;

export function isValidJobId(id: Uint8Array): boolean {
  return id.length > 0 && id.length <= MAX_JOB_ID_BYTES;
}

export function jobIdOf(headers: readonly RecordHeader[]): Uint8Array | undefined {
  return headers.length === 0 ? undefined : (headers.findLast(isJobId)?.value ?? undefined);
}

export function jobIdText(headers: readonly RecordHeader[]): string | undefined {
  const id = jobIdOf(headers);
  return id && readUtf8(id);
}

/** The values of the ids that were read from a topic. They are recognised however a program copies their headers. */
const readIds = new WeakSet<Uint8Array>();

/** Returns a header of a record that was read from a topic. */
export function storedHeader(key: string, value: Uint8Array | null): RecordHeader {
  if (key === JOB_ID_HEADER && value !== null) readIds.add(value);
  return { key, value };
}

/** Returns a header to send. It renames an id from {@link storedHeader}, as {@link headersOfCopy} does. */
export function sentHeader(key: string, value: Uint8Array | null): RecordHeader {
  return { key: key === JOB_ID_HEADER && value !== null && readIds.has(value) ? ORIGINAL_JOB_ID_HEADER : key, value };
}

/** The headers for a record that is made from a job. With the job's id, a queue would take several such records for duplicates. */
export function headersOfCopy(headers: readonly RecordHeader[]): readonly RecordHeader[] {
  if (headers.length === 0 || !headers.some(isJobId)) return headers;
  return headers.map((header) => (isJobId(header) ? { key: ORIGINAL_JOB_ID_HEADER, value: header.value } : header));
}
