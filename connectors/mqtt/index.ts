export { mqttSink } from './sink.ts';
export { mqttSource } from './source.ts';
