/** Starts the console. */
import { h, render } from 'preact';
import { followAddress } from './frame/address.ts';
import { App } from './frame/app.ts';
import { checkLogin } from './frame/session.ts';
import { showTheme } from './frame/theme.ts';

showTheme();
followAddress();
void checkLogin();
render(h(App, null), document.getElementById('console') ?? document.body);
