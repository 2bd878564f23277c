/** `flotilla/browser`: the SDK for web pages. It needs only `fetch` and `WebSocket`. */
export { type ErrorCode, FlotillaError } from '../base/errors.ts';
export { type Client, connect } from './client.ts';
export type { RebalanceEvent } from './connection.ts';
export { RefusedError, type SendProgress } from './errors.ts';
export type { ConnectOptions } from './link.ts';
export type {
  DecodeOptions,
  Form,
  Format,
  Header,
  NumberFormat,
  ReadOptions,
  ReadRecord,
  RecordPage,
  RecordToSend,
  SendOptions,
  SentRecord,
} from './records.ts';
export type { ReceivedRecord, SubscribeOptions, Subscription } from './subscription.ts';
