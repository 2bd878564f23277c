/** Searching a topic's records. */
import type { Search, SearchAnswer } from '../../http/api/records/shapes.ts';
import { path, request } from '../frame/api.ts';
import { decodersOf } from './decoders.ts';
import { type HeldRecord, recordsOf } from './record.ts';

export type Found = Omit<SearchAnswer, 'records'> & { readonly records: readonly HeldRecord[] };

export async function search(topic: string, asked: Search, signal: AbortSignal): Promise<Found> {
  const body = { ...asked, ...decodersOf(topic) };
  const text = await (await request('POST', path`api/topics/${topic}/records/search`, { body, signal })).text();
  return { ...JSON.parse(text), records: recordsOf(text) };
}
