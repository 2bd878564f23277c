export { redisSink } from './sink.ts';
