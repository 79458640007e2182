// Package oidc finds out whom a JSON Web Token of a declared OpenID Connect provider belongs to.
//
// # What it promises
//
//   - A token counts when a key of its issuer has signed it, by an algorithm of that key: never by none, nor by a shared secret. It must name one of
//     the declared audiences, and be within its time, for which clocks have a minute of room.
//   - What it says of people becomes user:NAME/… and group:NAME/… with the name of the declaration: no issuer speaks for another.
//   - Keys are fetched every quarter of an hour, and when a token names one that is not known: once for all who wait, and at most once a minute. When
//     that fails, those that are there hold for a day, also over a restart.
//   - A key of a sort that is not understood is passed over; the others count.
//   - Who cannot be judged since keys are missing gets unavailable, never unauthenticated.
//   - A refusal says what is wrong. What is declared is named only to who has a token that the issuer signed.
//
// # What it does not know
//
// Where declarations and files are kept, and what anybody may do.
package oidc
