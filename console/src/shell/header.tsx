import { Clock, LogIn, LogOut, Monitor, Moon, Sun, UserRound } from "lucide";
import { apiBase } from "../api/client";
import { useClusterName, useSession } from "../api/session";
import { setToken, token } from "../api/token";
import { formatTime, zoneLabel } from "../lib/format";
import { href } from "../lib/router";
import { theme, timeZone } from "../lib/settings";
import { useStore } from "../lib/store";
import { Button, Facts, Icon, Segmented } from "../ui";
import { GoTo } from "./goto";
import { views, type View } from "./views";

const themeIcons = { system: Monitor, light: Sun, dark: Moon };
const themes = [
  ["system", "System"],
  ["light", "Light"],
  ["dark", "Dark"],
] as const;

export function Header({ view, onSignIn }: { view?: View; onSignIn: () => void }) {
  const cluster = useClusterName();
  const named = Boolean(useSession().status?.cluster_name);
  return (
    <header class="top">
      <a class="brand" href="#/">
        <img src="favicon.svg" alt="" width="24" height="24" />
        Gesta
      </a>
      {cluster && (
        <span class="cluster-name" title={named ? `Cluster ${cluster}` : "The start of the cluster ID. Set cluster_name to show a name."}>
          {!named && "ID "}
          {cluster}
        </span>
      )}
      <nav class="top-nav" aria-label="Main">
        {views.map((one) => (
          <a key={one.path} href={href([one.path])} aria-current={one === view ? "page" : undefined}>
            {one.label}
          </a>
        ))}
      </nav>
      <div class="top-tools">
        <GoTo />
        <Preferences />
        <Account onSignIn={onSignIn} />
      </div>
    </header>
  );
}

function Preferences() {
  const chosenTheme = useStore(theme);
  const zones = [
    ["utc", "UTC"],
    ["local", `Local (${Intl.DateTimeFormat().resolvedOptions().timeZone})`],
  ] as const;
  return (
    <>
      <button type="button" class="button quiet" popovertarget="preferences" title="Time zone and theme">
        <Icon icon={Clock} class="wide-only" />
        {zoneLabel()}
        <Icon icon={themeIcons[chosenTheme]} class="wide-only" />
        <span class="visually-hidden"> time zone and theme</span>
      </button>
      <div id="preferences" class="menu" popover="auto">
        <span class="label">Time zone</span>
        <Segmented label="Time zone" value={timeZone.value} options={zones} onChange={(zone) => timeZone.set(zone)} />
        <span class="label">Theme</span>
        <Segmented label="Theme" value={chosenTheme} options={themes} onChange={(choice) => theme.set(choice)} />
      </div>
    </>
  );
}

function Account({ onSignIn }: { onSignIn: () => void }) {
  const { identity, status } = useSession();
  const signedIn = useStore(token) !== "";
  if (!identity) return null;
  const act = () => {
    document.getElementById("account")?.hidePopover();
    if (signedIn) setToken("");
    else onSignIn();
  };
  return (
    <>
      <button type="button" class="button quiet account" popovertarget="account" aria-label={`Account: ${identity.subject || "Anonymous"}`}>
        <Icon icon={UserRound} />
        <span class="truncate wide-only">{identity.subject || "Anonymous"}</span>
      </button>
      <div id="account" class="menu" popover="auto">
        <Facts
          facts={[
            ["Subject", identity.subject || "Anonymous"],
            ["Access control", identity.closed ? "Enforced" : "Permissive"],
            identity.closed && ["Permissions", identity.actions.join(", ") || "None"],
            ["Expires", identity.until ? formatTime(identity.until) : undefined],
            ["Node", status?.node_id || undefined],
            ["Version", status?.version || undefined],
          ]}
        />
        <Button icon={signedIn ? LogOut : LogIn} onClick={act}>
          {signedIn ? "Sign out" : "Sign in with a token"}
        </Button>
        <div class="menu-links">
          <a href={`${apiBase}/docs`}>API reference</a>
          <a href="licenses.txt">Licenses</a>
        </div>
      </div>
    </>
  );
}
