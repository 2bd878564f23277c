import { createRequire } from 'node:module';
import { type Lz4Library, lz4InJavaScript } from '../compression/javascript/lz4.ts';
import { codecLibrary } from './loading.ts';

const require = createRequire(import.meta.url);

/** Returns the package `lz4-napi`, or the same functions in JavaScript if it does not load. */
export const lz4Library = codecLibrary<Lz4Library>('lz4-napi', () => require('lz4-napi'), lz4InJavaScript);
