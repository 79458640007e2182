import { CloudOff, TriangleAlert } from "lucide";
import type { ComponentChildren } from "preact";
import { useEffect, useErrorBoundary, useMemo, useRef, useState } from "preact/hooks";
import { ApiError, get, rejections, staleSince } from "../api/client";
import { pollInterval, useGet, useQuery } from "../api/hooks";
import { SessionContext, type Identity } from "../api/session";
import { token } from "../api/token";
import { useRoute } from "../lib/router";
import { timeZone } from "../lib/settings";
import { useStore } from "../lib/store";
import { Ago, ErrorNotice, Icon, NotFound, Page } from "../ui";
import { Header } from "./header";
import "./shell.css";
import { SignIn } from "./signin";
import { views } from "./views";

/** Returns the identity that a token has. For a rejected token, that is the anonymous identity with the problem. */
async function identify(token: string, signal: AbortSignal): Promise<Identity> {
  try {
    return await get("/v1/whoami", {}, { signal, token });
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== "unauthenticated") throw error;
    return { ...(await get("/v1/whoami", {}, { signal, token: "" })), problem: error.message };
  }
}

/** Loads the caller's identity, and reports whether the user must sign in. */
function useIdentity() {
  const current = useStore(token);
  const rejected = useStore(rejections);
  const query = useQuery("whoami", async (signal) => ({ token: current, identity: await identify(current, signal) }), { poll: 5 * pollInterval });
  const checked = useRef<unknown>(undefined);
  useEffect(() => {
    // A refresh cancels the request in flight, so there is at most one for each answer.
    if (rejected === 0 || checked.current === query.data) return;
    checked.current = query.data;
    query.refresh();
  }, [rejected]);
  const identity = query.data?.identity;
  const unidentified = Boolean(identity?.closed && (identity.problem || (!identity.subject && identity.actions.length === 0)));
  return {
    query,
    identity,
    // An answer for an earlier token says nothing about the current one.
    mustSignIn: unidentified && query.data?.token === current,
    // After signing in, this stays true until the permissions of the new token are known.
    signedOut: unidentified && query.data?.token === "",
  };
}

export function App() {
  const { path } = useRoute();
  useStore(timeZone); // every view is rendered again in the new time zone
  const stale = useStore(staleSince);
  const { query, identity, mustSignIn, signedOut } = useIdentity();
  const status = useGet("/v1/status", {}, { poll: pollInterval }).data;
  const cluster = useGet("/v1/cluster", identity && (identity.actions.includes("observe") || !identity.closed) ? {} : null).data;
  const address = cluster?.nodes.find((node) => node.node_id === cluster.node_id)?.grpc_address;
  const session = useMemo(() => ({ identity, status, address }), [identity, status, address]);
  const [signingIn, setSigningIn] = useState(false);

  // The view stays behind the sign-in dialog when a token stops working, but is removed on signing out.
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
