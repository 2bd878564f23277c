export { rabbitmqSink } from './sink.ts';
export { rabbitmqSource } from './source.ts';
