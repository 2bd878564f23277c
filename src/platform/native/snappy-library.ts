import { createRequire } from 'node:module';
import { type SnappyLibrary, snappyInJavaScript } from '../compression/javascript/snappy.ts';
import { codecLibrary } from './loading.ts';

const require = createRequire(import.meta.url);

/** Returns the package `snappy`, or the same functions in JavaScript if it does not load. */
export const snappyLibrary = codecLibrary<SnappyLibrary>('snappy', () => require('snappy'), snappyInJavaScript);
