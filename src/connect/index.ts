/** `flotilla/connect`: all that a connector, a transform or a converter imports. */
export { parseExact } from '../base/json/exact.ts';
export { JsonNumber } from '../base/json/tree.ts';
export { Secret } from '../base/secret.ts';
export { Decimal } from '../values/decimal.ts';
export * from './api/connector.ts';
export * from './api/errors.ts';
export { compilePattern, type JavaPattern, patternProblem } from './api/pattern.ts';
export * from './api/plugin.ts';
export * from './api/record.ts';
export type * from './api/settings.ts';
export type * from './api/system.ts';
export * from './api/web.ts';
export { headerContent } from './converters/headers.ts';
export { javaText } from './converters/java-text.ts';
export { plainJson } from './converters/json/write.ts';
