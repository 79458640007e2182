import { CloudOff, TriangleAlert } from "lucide";
import type { ComponentChildren } from "preact";
import { useEffect, useErrorBoundary, useMemo, useState } from "preact/hooks";
import { ApiError, get, rejections, staleSince } from "../api/client";
import { pollInterval, useGet, useQuery } from "../api/hooks";
import { SessionContext } from "../api/session";
import { token } from "../api/token";
import { useRoute } from "../lib/router";
import { timeZone } from "../lib/settings";
import { useStore } from "../lib/store";
import { Ago, ErrorNotice, Icon, NotFound, Page } from "../ui";
import { Header } from "./header";
import "./shell.css";
import { SignIn } from "./signin";
import { views } from "./views";

/** Loads the caller's identity, and reports whether the user must sign in. */
function useIdentity() {
  const current = useStore(token);
  const rejected = useStore(rejections);
  const query = useQuery("whoami", async (signal) => ({ token: current, identity: await get("/v1/whoami", {}, { signal }) }), { poll: 5 * pollInterval });
  useEffect(() => void (rejected > 0 && query.refresh()), [rejected]);
  const identity = query.data?.identity;
  // An answer for an earlier token says nothing about the current one.
  const unidentified = query.data?.token === current && identity?.closed && (identity.problem || (!identity.subject && identity.actions.length === 0));
  return { query, identity, mustSignIn: Boolean(unidentified) };
}

export function App() {
  const { path } = useRoute();
  useStore(timeZone); // every view is rendered again in the new time zone
  const stale = useStore(staleSince);
  const { query, identity, mustSignIn } = useIdentity();
  const status = useGet("/v1/status", {}, { poll: pollInterval }).data;
  const session = useMemo(() => ({ identity, status }), [identity, status]);
  const [signingIn, setSigningIn] = useState(false);

  // The view stays behind the sign-in dialog when a token stops working, but is removed on signing out.
  const signedOut = useStore(token) === "" && mustSignIn;
  const view = path[0] === undefined ? views[0] : views.find((candidate) => candidate.path === path[0]);
  const View = view?.component ?? NotFound;
  return (
    <SessionContext.Provider value={session}>
      <Header view={view} onSignIn={() => setSigningIn(true)} />
      <main class={stale !== undefined && identity ? "stale" : undefined}>
        {stale !== undefined && identity && (
          <div class="banner tone-error" role="alert">
            <Icon icon={CloudOff} />
            <span>
              Cannot reach the node. <span aria-live="off">Showing data from <Ago value={stale} />.</span>
            </span>
          </div>
        )}
        {status?.cors_any_origin && (
          <div class="banner tone-warning" role="status">
            <Icon icon={TriangleAlert} />
            <span>
              This node accepts requests from any website, because <code>cors_origins</code> is <code>*</code>.
            </span>
          </div>
        )}
        {identity && !signedOut ? (
          <Boundary key={view?.path}>
            <View />
          </Boundary>
        ) : (
          <div class="page">
            <h1 class="visually-hidden">Gesta</h1>
            <ErrorNotice error={query.error} retry={query.refresh} />
          </div>
        )}
      </main>
      {(mustSignIn || signingIn) && <SignIn required={mustSignIn} onClose={() => setSigningIn(false)} />}
    </SessionContext.Provider>
  );
}

/** Keeps the navigation usable if a view fails to render. */
function Boundary({ children }: { children: ComponentChildren }) {
  const [error, reset] = useErrorBoundary(reportError) as [unknown, () => void];
  if (!error) return children;
  return (
    <Page title="Cannot show this view">
      <ErrorNotice error={ApiError.from(error)} retry={reset} />
    </Page>
  );
}
