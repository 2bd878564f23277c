export { httpSink } from './sink.ts';
export { httpSource } from './source.ts';
