/** The first page. */
import { h } from 'preact';
import { session } from '../frame/session.ts';
import { Card, Facts, Page } from '../parts/layout.ts';

export function OverviewPage() {
  const { bootstrap, release } = session();
  return h(Page, { title: 'Overview' }, h(Card, { title: 'This broker' }, h(Facts, { facts: { Address: bootstrap, Release: release } })));
}
