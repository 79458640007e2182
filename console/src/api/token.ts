// The bearer token is kept in per-tab storage, never in localStorage, a cookie or a URL. Tabs pass it to each other.

import { Store } from "../lib/store";

// Several clusters can share an origin behind a proxy, so the names include the path.
const name = `gesta.token:${location.pathname}`;
const channel = new BroadcastChannel(name);

type Message = { request: true } | { token: string };

function load(): string {
  try {
    return sessionStorage.getItem(name) ?? "";
  } catch {
    return ""; // storage is disabled
  }
}

export const token = new Store(load());

token.subscribe(() => {
  try {
    if (token.value) sessionStorage.setItem(name, token.value);
    else sessionStorage.removeItem(name);
  } catch {
    // Storage is disabled, so the token lasts until the page is reloaded.
  }
});

const post = (message: Message) => channel.postMessage(message);

channel.onmessage = ({ data }: MessageEvent<Message>) => {
  if ("token" in data) token.set(data.token);
  else if (token.value) post({ token: token.value });
};
if (!token.value) post({ request: true });

/** Sets the token in every tab. The empty token signs out. */
export function setToken(value: string): void {
  token.set(value);
  post({ token: value });
}
