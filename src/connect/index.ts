/** `flotilla/connect`: all that a connector, a transform or a converter imports. */

export { concurrently } from '../base/concurrently.ts';
export { shellArgument } from '../base/format-value.ts';
export { parseExact } from '../base/json/exact.ts';
export { type JsonNode, JsonNumber, type JsonObject, parseTree as parseOrdered, TooDeep } from '../base/json/tree.ts';
export { type AccessKey, mskRegion, readJaas } from '../base/kafka-logins.ts';
export { type OAuthClient, tokenRequest } from '../base/oauth.ts';
export { Secret } from '../base/secret.ts';
export type { DecodedBatch, KafkaFetch } from '../client/index.ts';
export type { ResyncProgress } from '../contracts/connect-stale.ts';
/** @internal for the change capture connectors, whose offsets about stale tables the worker reads too */
export {
  parseResyncsOffset,
  parseStaleOffset,
  type ResyncCommand,
  type ResyncsOffset,
  type RunningResync,
  resyncCommand,
  STALE_WARNING,
  type StaleOffset,
} from '../contracts/connect-stale.ts';
export { VIEW_HEADER } from '../contracts/sql-state.ts';
export { mskToken } from '../platform/msk-token.ts';
/** @internal for the database connectors, whose default for TLS depends on it */
export { isLoopback } from '../security/address.ts';
export { Decimal } from '../values/decimal.ts';
export { type NativeText, nativeParameters } from '../values/native-text.ts';
export * from './api/aws.ts';
export * from './api/connector.ts';
export type * from './api/destination.ts';
export { ConnectorError, causesOf, DataError, fileError, InvariantError, isOutage, LoginError, OutageError } from './api/errors.ts';
export * from './api/file-store.ts';
export type * from './api/formats.ts';
export { Inbox, type Pausable } from './api/inbox.ts';
export type * from './api/kafka.ts';
export * from './api/keys.ts';
export type * from './api/loss.ts';
export * from './api/messages.ts';
export * from './api/oauth.ts';
export { compilePattern, type JavaPattern, patternProblem } from './api/pattern.ts';
export * from './api/plugin.ts';
export * from './api/record.ts';
export * from './api/resync.ts';
export type * from './api/settings.ts';
export * from './api/shares.ts';
export type * from './api/signals.ts';
export * from './api/sockets.ts';
export type * from './api/system.ts';
/** @internal for the file source */
export { markedEncoding } from './api/text.ts';
export type * from './api/verify.ts';
export * from './api/web.ts';
export { readKeys } from './config/reader.ts';
export { fileFormats } from './converters/documents/definitions.ts';
export { headerContent } from './converters/headers.ts';
export { javaText } from './converters/java-text.ts';
export { plainJson } from './converters/json/write.ts';
/** @internal for the Iceberg connector, whose key index shares this code with `KeySet` */
export { type HashEntries, HashFile, type HashFileOptions, isSameDigest, sortByDigest } from './keys/hash-file.ts';
export type { Key, KeyStorage } from './keys/key-map.ts';
export { KeySet } from './keys/key-set.ts';
export { defineStorageSink, defineStorageSource, type StorageConnector } from './storage/definitions.ts';
/** @internal for the Iceberg connector, which shares this code with the storage sinks */
export * as avroContainer from './storage/formats/avro-container.ts';
/** @internal for the Iceberg connector, which shares this code with the storage sinks */
export * as parquet from './storage/parquet/index.ts';
export { adjustedName } from './transforms/avro-names.ts';
export { createValueCheck } from './verify/meaning.ts';
