/** The button that makes a topic a favourite. */
import { h } from 'preact';
import { useStore } from '../frame/store.ts';
import { favourites } from './choices.ts';

const STAR = 'M8 1.8l1.9 3.9 4.3.6-3.1 3 .7 4.3L8 11.6l-3.8 2 .7-4.3-3.1-3 4.3-.6z';

export function Star({ topic }: { readonly topic: string }) {
  const all = useStore(favourites);
  const isOn = all.includes(topic);
  const onClick = () => favourites.set(isOn ? all.filter((each) => each !== topic) : [...all, topic]);
  return h(
    'button',
    { type: 'button', class: 'star quiet', 'aria-label': `Favourite ${topic}`, 'aria-pressed': isOn, onClick },
    h('svg', { viewBox: '0 0 16 16', 'aria-hidden': true }, h('path', { d: STAR })),
  );
}
