export { mongodbSink } from './sink/sink.ts';
export { mongodbSource } from './source/source.ts';
