import { useState } from "preact/hooks";
import { ApiError, get } from "../api/client";
import { useAction } from "../api/hooks";
import { useSession } from "../api/session";
import { setToken, token } from "../api/token";
import { sentence } from "../lib/text";
import { Button, Dialog, ErrorNotice, Field, Notice } from "../ui";

export function SignIn({ required, onClose }: { required: boolean; onClose: () => void }) {
  const { identity } = useSession();
  const [text, setText] = useState("");
  const signIn = useAction(async (_, candidate: string) => {
    if (!/^[!-~]+$/.test(candidate)) throw new ApiError("A token contains only ASCII characters and no spaces.", "invalid");
    const { problem, subject } = await get("/v1/whoami", {}, { token: candidate });
    if (problem || !subject) throw new ApiError(problem || "The token is not valid.", "unauthenticated");
    setToken(candidate);
    onClose();
  });
  const expired = token.value !== "" && identity?.problem;
  const footer = (
    <>
      {expired && <Button onClick={() => setToken("")}>Sign out</Button>}
      <Button submit variant="primary" busy={signIn.pending}>
        Sign in
      </Button>
    </>
  );
  return (
    <Dialog title="Sign in" onClose={required ? undefined : onClose} onSubmit={() => signIn.run(text.trim())} footer={footer}>
      {expired && !signIn.error ? (
        <Notice tone="warning">Your token is no longer accepted. {sentence(expired)}</Notice>
      ) : (
        <p class="muted">{identity?.closed ? "This cluster enforces access control." : "This cluster is in permissive mode, so a token is optional."} The token is stored only in your open tabs.</p>
      )}
      {!isSecureContext && <Notice tone="warning">This page uses plain HTTP, so anyone on the network can read your token. Use HTTPS or an SSH tunnel.</Notice>}
      <Field
        label="Token"
        password
        required
        value={text}
        onInput={setText}
        hint={
          <>
            Create one with <code>gesta tokens create NAME</code>, or use <code>admin.token</code> from the node’s data directory.
          </>
        }
      />
      <ErrorNotice error={signIn.error} />
    </Dialog>
  );
}
